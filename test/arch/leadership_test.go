package arch

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// Each decision to end a leadership has to say why a successor can win.
func TestEndsOfLeadershipAreListed(t *testing.T) {
	const page = "docs/adr/0027-an-ill-broker-is-sidelined.md"
	ends := regexp.MustCompile(`\.TransferLeadership\(|TransferLeadership: (true|handOver)|\.Restart\((why|err|errors\.|fmt\.)|process\.(restart|forceStepDown)\(`)
	onlyPassOn := paths{
		"consensus/host/operate.go", "core/cluster/backendswitch/client.go", "core/cluster/backendswitch/seat.go", "core/cluster/controller/transfer.go",
		"core/cluster/observer/contract.go", "core/node/backend/metadata_processes.go", "core/node/backend/process.go", "core/replication/loglet/process.go",
	}
	root := os.DirFS("../..")
	listed, err := fs.ReadFile(root, page)
	must.NoError(t, err)
	for _, top := range []string{"cmd", "core", "consensus/host"} {
		must.NoError(t, fs.WalkDir(root, top, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || onlyPassOn.has(name) {
				return err
			}
			source, err := fs.ReadFile(root, name)
			if does, said := ends.Match(source), strings.Contains(string(listed), "| `"+name+"` |"); does != said {
				t.Errorf("%s ends a leadership: %t, but %s lists it: %t", name, does, page, said)
			}
			return err
		}))
	}
}
