package plugin

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/must"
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
			"raft.py": `"name": "json"`, "README.md": "switch ./raft.py:lines", "manual/docs/plugins/lines.md": "# Plugins that speak lines",
		},
		"books --language python --store":     {"store.py": `"name": "books"`, "README.md": "test-store ./store.py"},
		"mine --language python --replicated": {"raft.py": "manual/docs/plugins/lines.md"},
		"paxos --replicated": {
			"main.go": `const name = "paxos"`, "algorithm.go": "func newAlgorithm", "conformance_test.go": "consensustest.Run",
			"simulation_test.go": "func TestAlgorithmInSimulation", "README.md": "switch ./paxos", ".gitignore": "/paxos\n", "third_party/quorate/VERSION": "quorate ",
		},
		"boat --library --module example.com/a/b": {
			"main.go": `const name = "boat"`, "library.go": `"example.com/a/b/internal/glue"`, "internal/glue/library.go": "type Library interface",
			"go.mod": "github.com/lni/dragonboat/v4 v4", "go.sum": "github.com/lni/dragonboat/v4 v4", "README.md": "switch ./boat",
		},
		"books --store": {
			"main.go": `const name = "books"`, "store.go": "CREATE TABLE quorate_store", "store_test.go": "storetest.Run", "go.mod": "github.com/jackc/pgx/v5 v5",
			"go.sum": "github.com/jackc/pgx/v5 v5", "README.md": "switch ./books",
		},
		"mine --language rust --replicated": {"Cargo.toml": `name = "mine"`},
		"paxos":                             {"paxos/backend.go": "package paxos", "README.md": "go build -o quorate-paxos ."},

		"gated --replicated":              {"README.md": "\nquorate compare ./old ./new --fail-if-worse 5%\n```\n\n## The SDK"},
		"gated --store":                   {"README.md": `quorate compare ./old ./new --fail-if-worse 5% --options "$OPTIONS"`},
		"gated --language python":         {"README.md": "quorate compare ./old.py ./raft.py --lines --fail-if-worse 5%"},
		"gated --language python --store": {"README.md": `quorate compare ./old.py ./store.py --lines --fail-if-worse 5% --options "$OPTIONS"`},
		"gated --language rust":           {"README.md": "quorate compare ./old ./new --fail-if-worse 5%"},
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
		"mine --module a//b":                "--module: malformed",
		"mine --source .":                   "is not the directory of Quorate's repository",
		"mine --library --language rust":    "only to Go",
		"mine --library --replicated":       "different projects",
		"mine --store --language rust":      "only to Go and Python",
		"mine --store --replicated":         "a project of its own",
		"internal --library":                "try my-internal",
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

// The first line of the steps leads into the project, whatever its directory is called.
func TestNextSteps(t *testing.T) {
	for dir, want := range map[string]string{
		".":             "  make\n",
		"src/my-raft":   "  cd src/my-raft\n  make\n",
		"Ann's backend": `  cd 'Ann'\''s backend'` + "\n  make\n",
	} {
		if got := nextSteps(dir, []string{"make"}); got != "Next:\n\n"+want {
			t.Errorf("%s: got %q, want the steps %q", dir, got, want)
		}
	}
}

// The project has every file of its example, although go:embed lists them by hand.
func TestRustProjectHasAllOfItsExample(t *testing.T) {
	dir, err := runPluginNew(t, "mine --language rust")
	must.NoError(t, err)
	must.NoError(t, fs.WalkDir(os.DirFS(filepath.Join(repository, "plugins/examples/rust")), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.Name() == "target" {
			return fs.SkipDir
		}
		if !slices.Contains([]string{".rs", ".toml", ".lock", ".proto"}, filepath.Ext(name)) {
			return nil
		}
		if info, err := os.Lstat(filepath.Join(dir, name)); err != nil || !info.Mode().IsRegular() {
			t.Errorf("the project lacks rust/%s (%v): add it to plugins/examples/source.go", name, err)
		}
		return nil
	}))
}

const repository = "../../.."
