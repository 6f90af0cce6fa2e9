package arch

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// A backend's log may have the last copy of a record, so one file does all that loglet.fateOf decides.
func TestOneFileRemovesLogsOfLoglets(t *testing.T) {
	const owner = "cleanup.go"
	removes := regexp.MustCompile(`\.(DestroyGroup|RetireGroup|Discard|SetAside|CopyAside)\b`)
	dir := os.DirFS("../../core/replication/loglet")
	names, err := fs.Glob(dir, "*.go")
	must.NoError(t, err)
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := fs.ReadFile(dir, name)
		must.NoError(t, err)
		if does := removes.Match(source); does != (name == owner) {
			t.Errorf("core/replication/loglet/%s removes a backend's logs or sets them aside: %t, but only %s should", name, does, owner)
		}
	}
}
