//go:build integration

package cli

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/examples"
)

// backupSteps has an entry for each shell block of the page: commands that look at its effect, and
// patterns that the output of both must match.
var backupSteps = []struct {
	name, check string
	want        []string
}{
	{name: "start"},
	{"save", "stat -c %a metadata.qa", []string{`^records +\d+ scram credential$`, `^600$`}},
	{"copy", "tar -tzf node-3.tar.gz", []string{`^data/orders-0/0+\.log$`}},
	{name: "mistakes"},
	{"dry run", `diff <(tail -n +2 plan-1.txt) <(tail -n +2 plan-3.txt); ls secure/node-1/data/consensus | wc -l; ls secure/node-1/data`, []string{
		`^user +shop +comes back `, `^topic +payments +goes `, `^payments-0 +[0-9a-f]{32} +[1-9]\d+ +-$`, `^1$`, `^payments-0$`,
	}},
	{"restore", `diff <(grep -E ' (comes back|goes|changes) ' plan-2.txt) <(grep -E ' (comes back|goes|changes) ' restored-2.txt)
		quorate produce orders third; quorate topic describe payments 2>&1 || echo gone; ls secure/node-2/data/consensus`, []string{
		`^first\nsecond$`, `^gone$`, `^payments-0 .* payments-0\.[0-9a-f]{32}-stray$`, `-raft\.before-\d+$`, `-raft\.before-\d+\.export$`,
	}},
	{"bring back", "quorate produce payments more; quorate produce orders again; quorate consume orders -o start -e", []string{`^paid\nfirst\n`, `^first\nagain$`}},
	{"everything", "quorate produce orders anew --user shop --password-file shop.password; quorate consume orders -o start -e; ls secure/node-1/data.before", []string{
		`^first\nanew$`, `^payments-0$`,
	}},
}

// TestBackupPage runs the shell blocks of "Restore an archive" in one shell, and compares the output that they show. A random
// loopback address replaces 127.0.0.1, so that the standard ports are free.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
func TestBackupPage(t *testing.T) {
	const page = "docs/operations/repair.md"
	_, section, _ := strings.Cut(read(t, filepath.Join(repository, page)), "\n## Restore an archive\n") // test/cluster follows the sections above
	blocks := examples.Blocks(page, section)
	if len(blocks) != len(backupSteps) {
		t.Fatalf("the page has %d shell blocks, but there are checks for %d", len(blocks), len(backupSteps))
	}
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			host := fmt.Sprintf("127.%d.%d.1", 1+rand.N(250), rand.N(250))
			script, shown := backupScript(blocks)
			script = strings.ReplaceAll(script, "127.0.0.1", host)
			dir := t.TempDir()
			ctx, cancel := context.WithTimeout(t.Context(), lab.Slack*time.Minute)
			defer cancel()
			bash := exec.CommandContext(ctx, "bash", "-ec", script)
			bash.Dir, bash.Env = dir, append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "QUORATE_CONSENSUS__BACKEND="+backend)
			bash.Cancel = func() error { return bash.Process.Signal(syscall.SIGTERM) }
			out, err := bash.CombinedOutput()
			if err != nil {
				log, _ := os.ReadFile(filepath.Join(dir, "node-1.log"))
				t.Fatalf("%v\n%s\n%s", err, out, log[max(0, len(log)-8000):])
			}
			for file, line := range shown {
				got := strings.ReplaceAll(read(t, filepath.Join(dir, file)), backend, "etcd-raft") // pages show the default backend
				if problem := examples.Mismatch(line.Output, got); problem != "" {
					t.Errorf("%s: %s:\n%s", line.Text, problem, got)
				}
			}
			for i, output := range strings.Split(string(out), "=== ")[1:] {
				for _, want := range backupSteps[i].want {
					if !regexp.MustCompile("(?m)" + want).MatchString(output) {
						t.Errorf("no match for %q in the output of %s", want, output)
					}
				}
			}
		})
	}
}

// backupScript joins the blocks and their checks. Each command whose output the page shows also writes it to a file, whose
// name is its key in shown.
func backupScript(blocks []examples.Block) (_ string, shown map[string]examples.Line) {
	var script strings.Builder
	script.WriteString("trap 'kill -KILL $(jobs -p); wait' EXIT\n")
	shown = map[string]examples.Line{}
	for i, step := range backupSteps {
		fmt.Fprintf(&script, "echo \"=== %s, after $SECONDS s\"\n", step.name)
		for _, line := range blocks[i].Lines {
			if line.Output == "" || line.Output == "…\n" {
				fmt.Fprintln(&script, line.Text)
				continue
			}
			file := fmt.Sprint("shown-", len(shown))
			shown[file] = line
			fmt.Fprintf(&script, "(set -o pipefail; %s 2>&1 | tee %s)\n", line.Text, file)
		}
		fmt.Fprintln(&script, step.check)
	}
	return script.String(), shown
}
