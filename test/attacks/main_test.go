//go:build integration

package attacks

import (
	"encoding/json"
	"errors"
	"flag"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/quorate/quorate/test/executable"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/planted"
)

var (
	runs  = flag.Int("runs", 3, "run each case `n` times")
	width = flag.Int("width", 6, "run `n` cases side by side")
)

var quorate string

func TestMain(m *testing.M) { executable.Main(&quorate, m.Run) }

func buildPlanted(t *testing.T) string {
	t.Helper()
	plugin, err := planted.BuildPlugin(t.Context(), t.TempDir())
	must.NoError(t, err)
	return plugin
}

// result is one case of a JSON report.
type result struct {
	Name, Status string
	NotRun       string `json:"not_run"`
	Findings     []finding
	Timeline     []struct {
		Seconds float64
		What    string
	}
}

type finding struct{ Rule, What string }

func (r result) breaks(rule string) bool {
	return slices.ContainsFunc(r.Findings, func(f finding) bool { return f.Rule == rule })
}

// verify runs the short form of some cases. Any goroutine may call it.
func verify(t *testing.T, quorate, only string, args ...string) []result {
	args = append([]string{"plugin", "verify", "--level", "3", "--quick", "--only", only, "-o", "json"}, args...)
	out, err := exec.CommandContext(t.Context(), quorate, args...).Output()
	var stderr []byte
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		stderr = exit.Stderr
	}
	var report struct{ Cases []result }
	if bad := json.Unmarshal(out, &report); bad != nil || len(report.Cases) == 0 {
		t.Errorf("quorate %q reports no case: %v\n%s", args, errors.Join(err, bad), stderr)
	}
	return report.Cases
}

const maxRepeats = 3

// attack is like verify, but repeats the cases that a busy machine kept from being set up: they have shown nothing.
func attack(t *testing.T, quorate, only string, args ...string) []result {
	results := verify(t, quorate, only, args...)
	for i := range results {
		for again := 0; again < maxRepeats && strings.Contains(results[i].NotRun, "could not be set up"); again++ {
			t.Logf("%s: %s", results[i].Name, results[i].NotRun)
			if repeated := verify(t, quorate, "36 "+results[i].Name, args...); len(repeated) == 1 {
				results[i] = repeated[0]
			}
		}
	}
	return results
}

// sideBySide calls run with each number below count, up to -width at a time. The cases mostly wait.
func sideBySide(count int, run func(i int)) {
	slots := make(chan struct{}, *width)
	var running sync.WaitGroup
	for i := range count {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			run(i)
		})
	}
	running.Wait()
}
