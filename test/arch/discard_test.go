package arch

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// The discarder refuses to lose committed records, which helps only while nothing bypasses it.
func TestOnlyTheDiscarderRemovesRecords(t *testing.T) {
	const owner = "core/replication/replica/discard.go"
	// The names are matched without their receiver, so that a log in a variable of any name is found.
	removal := regexp.MustCompile(`\.(Truncate|Reset|SetStart|MoveStart|Seed)\b|\.lower\b|highWatermark\.offset`)
	allowed := map[string]string{
		"core/replication/replica/isr_changes.go":     "retry.Reset(",
		"core/replication/replica/long_poll.go":       "timeout.Reset(",
		"core/replication/replica/on_loglet.go":       "pipeline.MoveStart(", // proposes a deletion
		"core/replication/replica/tiering/objects.go": "stalled.Reset(",
		"core/replication/replica/tiering/put.go":     "stalled.Reset(",
	}
	root := os.DirFS("../..")
	must.NoError(t, fs.WalkDir(root, "core/replication/replica", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(root, name)
		if name == owner {
			if !removal.Match(source) {
				t.Errorf("%s removes no records; update this test", owner)
			}
			return err
		}
		for i, line := range strings.Split(string(source), "\n") {
			code, _, _ := strings.Cut(line, "//")
			if exception, ok := allowed[name]; ok {
				code = strings.ReplaceAll(code, exception, "")
			}
			if call := removal.FindString(code); call != "" {
				t.Errorf("%s:%d uses %s; remove records through the discarder in %s, or list the call here if it is not on a log", name, i+1, call, owner)
			}
		}
		return err
	}))
}
