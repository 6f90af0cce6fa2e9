package plugin

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func runPluginNew(t *testing.T, args string) (dir string, err error) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "project")
	cmd := newScaffold()
	cmd.SetOut(io.Discard)
	cmd.SetErr(io.Discard)
	cmd.SetArgs(append(strings.Fields(args), "--dir", dir))
	return dir, cmd.Execute()
}

// test/thirdparty builds and verifies these projects.
func TestPluginNewWritesProjects(t *testing.T) {
	for args, files := range map[string]map[string]string{
		"my-raft --language Rust": {
			"Cargo.toml": `name = "my-raft"`, "Cargo.lock": `name = "my-raft"`, "sdk/proto/consensus.proto": "service Consensus",
		},
		"json --language python": {
			"run.sh": "$here/proto", "backend/service.py": `= "json"`, "backend/__main__.py": "import", "proto/consensus.proto": "service Consensus",
		},
		"paxos": {"paxos/backend.go": "package paxos", "README.md": "go build -o quorate-paxos ."},
	} {
		t.Run(args, func(t *testing.T) {
			dir, err := runPluginNew(t, args)
			if err != nil {
				t.Fatal(err)
			}
			for name, want := range files {
				if content, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !strings.Contains(string(content), want) {
					t.Errorf("%s lacks %q (%v)", name, want, err)
				}
			}
		})
	}
}

func TestPluginNewRefusesWhatWouldNotBuild(t *testing.T) {
	for args, want := range map[string]string{
		"mine --language zig":               "python",
		"mine --language rust --module a/b": "only to Go",
		"raft --language rust":              "try my-raft",
		"deps --language rust":              "is taken",
		"go-to":                             "is taken",
	} {
		dir, err := runPluginNew(t, args)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", args, err, want)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("%s: the folder was created", args)
		}
	}
}

func TestPluginNewDependsOnWhatCanBeFetched(t *testing.T) {
	const checkout, refused = "v0.0.0", ""
	versions := []struct{ version, inside, outside string }{
		{"v1.2.3", "v1.2.3", "v1.2.3"},
		{"v1.2.3-rc.1", "v1.2.3-rc.1", "v1.2.3-rc.1"},
		{"v0.0.0-20261229063222-d5fddd5cb8e3", checkout, "v0.0.0-20261229063222-d5fddd5cb8e3"},
		{"v0.0.0-20261229063222-d5fddd5cb8e3+dirty", checkout, refused},
		{"v0.0.0-20261229.e31ba03e", checkout, refused},
		{"v1.2.3-4-ge31ba03e", checkout, refused},
	}
	check := func(version, want string) {
		var p project
		if err := p.findQuorate(version); (err != nil) != (want == refused) || err == nil && (p.Version != want || (p.Source != "") != (want == checkout)) {
			t.Errorf("%s: got version %q, source %q, %v; want %q", version, p.Version, p.Source, err, want)
		}
	}
	for _, v := range versions {
		check(v.version, v.inside)
	}
	t.Chdir(t.TempDir())
	for _, v := range versions {
		check(v.version, v.outside)
	}
}
