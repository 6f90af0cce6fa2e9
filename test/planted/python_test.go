//go:build integration

package planted

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/test/executable"
	"github.com/quorate/quorate/test/must"
)

var quorate string

func TestMain(m *testing.M) { executable.Main(&quorate, m.Run) }

// pythonSeeds names a seed that finds a bug early and by a rule of its own, where seed 1 does not. After a change to raft.py
// or to the simulator, a seed may need more of the default effort, but must still find its bug.
var pythonSeeds = map[string]int{
	"match-survives-reelection": 2, "only-last-term-compared": 2, "log-compared-with-commit-index": 2, "read-confirmed-by-earlier-round": 2,
}

func TestEveryBugFitsThePythonRaft(t *testing.T) {
	for _, b := range Bugs {
		if _, err := b.inPython(); err != nil {
			t.Error(err)
		}
	}
}

//test:long
func TestSimulatorFindsBugsInPython(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("SKIPPED, and so not tested: the bugs in the Python Raft (missing python3)")
	}
	for _, b := range Bugs {
		t.Run(b.Name, func(t *testing.T) {
			source, err := b.inPython()
			must.NoError(t, err)
			dir, seed := t.TempDir(), fmt.Sprint(cmp.Or(pythonSeeds[b.Name], 1))
			must.NoError(t, os.WriteFile(filepath.Join(dir, "raft.py"), []byte(source), 0o755))
			cmd := exec.CommandContext(t.Context(), quorate, "plugin", "simulate", "./raft.py", "--seed", seed, "--shrink=false", "--diagrams", ".")
			cmd.Dir = dir
			out, err := cmd.CombinedOutput()
			rule, events := brokenRule.FindSubmatch(out), work.FindSubmatch(out)
			if err == nil || rule == nil || events == nil || !slices.Contains(strings.Fields(b.Rules), string(rule[1])) {
				t.Fatalf("seed %s: want a failure that names one of the rules %s, got %v:\n%s", seed, b.Rules, err, out)
			}
			t.Logf("seed %s: %s after %s events", seed, rule[1], events[1])
		})
	}
}
