//go:build integration

package cli

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/quorate/quorate/test/examples"
	"github.com/quorate/quorate/test/must"
)

const repository = "../.."

// followedPages names, for each page, the test that reads its commands from the page and runs them.
var followedPages = map[string]string{
	"docs/operations/containers.md":       "test/container/manual_test.go",
	"docs/operations/repair.md":           "test/cli/backup_test.go", // and two tests in test/cluster, each for its sections
	"docs/operations/two-sites.md":        "test/cluster/two_sites_test.go",
	"docs/plugins/tutorial.md":            "test/thirdparty/tutorial_test.go",
	"docs/plugins/tutorial-postgresql.md": "test/thirdparty/tutorial_test.go",
	"docs/security.md":                    "test/security/manual_test.go",
}

// comparedPages lists the pages whose output is compared by their test in followedPages, or by the one in the comment.
var comparedPages = []string{
	"docs/operations/clients.md", // test/compat/telemetry_test.go
	"docs/operations/repair.md",
	"docs/operations/two-sites.md",
	"docs/plugins/simulation.md", // test/planted/planted_test.go
	"docs/plugins/tutorial.md",
	"docs/plugins/tutorial-postgresql.md",
}

// exceptions gives the reason for each example that no test runs.
var exceptions = map[string]string{
	"quorate compare etcd-raft ./my-plugin --full": "20 rounds with 10 000 partitions are too long for any stage; slow/rust.txtar compares a plugin in a quick run",

	"quorate compare ./old ./new --fail-if-worse 5%": "its 20 rounds fit only into a search; test/compare/check_test.go runs it there, and with fewer rounds in the long tier",

	`quorate compare etcd-raft hashicorp-raft ./raft-rs ./omnipaxos ./dragonboat "./postgres?url=$URL" --only records,commits,outages,partial --rounds 8 -o json >run.json`: "four builds and half an hour of rounds are too long for any stage; slow/compare.txtar runs it with two backends",
}

// standIns maps the printed addresses to the nodes of configs/examples/cluster on the script's own address.
var standIns = []string{
	"127.0.0.1", "$HOST",
	"node1:9644", "$HOST:9644", "node2:9644", "$HOST:9645", "node3:9644", "$HOST:9646", "node4:9644", "$HOST:9647",
	"node1:9092", "$HOST:9092", "node2:9092", "$HOST:9192", "node3:9092", "$HOST:9292", "node4:9092", "$HOST:9392",
}

func TestEveryExampleIsRun(t *testing.T) {
	c := examples.Coverage{Printed: append(inPages(t), inHelp(t)...), Exceptions: exceptions, Compared: comparedPages}
	for _, folder := range []string{"node", "cluster", "slow"} {
		c.Scripts = append(c.Scripts, exampleScripts(t, folder)...)
	}
	for page, test := range followedPages {
		if !strings.Contains(read(t, filepath.Join(repository, test)), page) {
			t.Errorf("%s does not read %s", test, page)
		}
		c.Followed = append(c.Followed, page)
	}
	if problems := c.Problems(); len(problems) > 0 {
		t.Errorf("test/cli/doc.go says how to test an example:\n%s", strings.Join(problems, "\n"))
	}
}

func TestExamples(t *testing.T) {
	t.Run("node", func(t *testing.T) {
		t.Parallel()
		runExamples(t, exampleScripts(t, "node"), backends[0])
	})
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			runExamples(t, exampleScripts(t, "cluster"), backend)
		})
	}
}

// These take minutes each. Some build plugins, so they need the caller's toolchains and caches. The searches
// have the scripts that only repeat, at full length and with random seeds, what the checks run once or with --quick.
//
//test:dist /(bench|demo)
//test:dist /(go|replicated)
//test:dist /library
//test:dist /existing
//test:stress /rust
//test:stress /compare
//test:stress /verify
func TestSlowExamples(t *testing.T) {
	var env []string
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); !strings.HasPrefix(name, "QUORATE_") && !slices.Contains([]string{"CARGO_TARGET_DIR", "PWD", "TMPDIR"}, name) {
			env = append(env, v)
		}
	}
	if shared := os.Getenv("CARGO_TARGET_DIR"); shared != "" {
		env = append(env, "CARGO_BUILD_BUILD_DIR="+shared) // dependencies compile once, and the program is where the page says
	}
	for _, s := range exampleScripts(t, "slow") { // one at a time, because they measure
		if !regexp.MustCompile(`(?m)^//test:\w+ /.*\b` + strings.TrimSuffix(filepath.Base(s.Path), ".txtar") + `\b`).MatchString(read(t, "examples_test.go")) {
			t.Errorf("no comment above %s gives %s a tier", t.Name(), s.Path)
		}
		t.Run(filepath.Base(s.Path), func(t *testing.T) { runExamples(t, []examples.Script{s}, backends[0], env...) })
	}
}

func inPages(t *testing.T) (lines []examples.Line) {
	pages := []string{"README.md"}
	must.NoError(t, fs.WalkDir(os.DirFS(repository), "docs", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".md") && !strings.HasPrefix(path, "docs/reference/commands/") { // those repeat the help
			pages = append(pages, path)
		}
		return err
	}))
	for _, page := range pages {
		lines = append(lines, examples.InPage(page, read(t, filepath.Join(repository, page)))...)
	}
	return lines
}

// inHelp returns the examples of a command and of all commands below it.
func inHelp(t *testing.T, command ...string) []examples.Line {
	args := slices.Concat(command, []string{"--help"})
	help, err := exec.CommandContext(t.Context(), filepath.Join(bin, "quorate"), args...).Output()
	must.NoError(t, err)
	lines, subcommands := examples.InHelp("quorate "+strings.Join(args, " "), string(help))
	if len(command) == 0 && len(subcommands) == 0 {
		t.Fatalf("found no commands in:\n%s", help)
	}
	for _, name := range subcommands {
		args[len(command)] = name
		lines = append(lines, inHelp(t, args...)...)
	}
	return lines
}

func exampleScripts(t *testing.T, folder string) (scripts []examples.Script) {
	paths, err := filepath.Glob(filepath.Join("testdata", "examples", folder, "*.txtar"))
	must.NoError(t, err)
	for _, path := range paths {
		s, err := examples.ParseScript(path, read(t, path), standIns...)
		must.NoError(t, err)
		scripts = append(scripts, s)
	}
	return scripts
}

func runExamples(t *testing.T, scripts []examples.Script, backend string, env ...string) {
	plain := t.TempDir()
	for _, s := range scripts {
		must.NoError(t, os.WriteFile(filepath.Join(plain, filepath.Base(s.Path)), []byte(s.Plain), 0o600))
	}
	root, err := filepath.Abs(repository)
	must.NoError(t, err)
	testscript.Run(t, testscript.Params{
		Dir: plain, Cmds: commands, Condition: condition,
		Setup: func(e *testscript.Env) error {
			host := fmt.Sprintf("127.%d.%d.%d", 1+rand.N(250), rand.N(250), 1+rand.N(250))
			e.Vars = append(e.Vars, env...)
			e.Vars = append(e.Vars, "HOST="+host, "BACKEND="+backend, "REPOSITORY="+root, knownSum,
				"QUORATE_BOOTSTRAP="+host+":9092", "QUORATE_ADMIN="+host+":9644", // the defaults, on this address
				"PATH="+bin+string(os.PathListSeparator)+e.Getenv("PATH"))
			return checkout(e.WorkDir, strings.NewReplacer("127.0.0.1", host, "backend: etcd-raft", "backend: "+backend))
		},
	})
}

// checkout puts the binary and the adapted example configs where a checkout has them.
func checkout(dir string, adapt *strings.Replacer) error {
	if err := os.Symlink(bin, filepath.Join(dir, "bin")); err != nil {
		return err
	}
	return fs.WalkDir(os.DirFS(repository), "configs/examples", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			return os.MkdirAll(filepath.Join(dir, path), 0o700)
		}
		content, err := os.ReadFile(filepath.Join(repository, path))
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, path), []byte(adapt.Replace(string(content))), 0o600)
	})
}

func read(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	must.NoError(t, err)
	return string(content)
}
