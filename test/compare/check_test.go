//go:build integration

package compare

import (
	"flag"
	"os/exec"
	"strings"
	"testing"
)

var checkFlags = flag.String("check-flags", "", "further flags for the runs that measure the rates of --fail-if-worse, such as --only commits")

// failsCheck runs the check that the manual shows, and reports whether it found a regression. Its verdict must agree with
// its exit code.
func failsCheck(t *testing.T, old, changed, flags string) bool {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), binary, append([]string{"compare", old, changed, "--fail-if-worse", "5%"}, strings.Fields(flags)...)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	answer, _, _ := strings.Cut(string(out), "\nDetails\n")
	t.Log(answer)
	failed := cmd.ProcessState.ExitCode() == 1 && strings.Contains(answer, "Check failed: ") && strings.Contains(stderr.String(), " is clearly worse than ")
	passed := err == nil && strings.Contains(answer, "Check passed: ")
	if !failed && !passed {
		t.Fatalf("got %v, want a verdict on the speed:\n%s", err, &stderr)
	}
	return failed
}

// The planted delay is many times a commit's usual time on any machine.
//
//test:long
func TestCheckSetsTheExitCode(t *testing.T) {
	const flags = "--skip records,outages --rounds 5"
	late := plant(t, "late")
	if !failsCheck(t, "etcd-raft", late, flags) {
		t.Error("a slower backend passed")
	}
	if failsCheck(t, late, "etcd-raft", flags) {
		t.Error("a faster backend failed")
	}
}

//test:stress
//test:alone
func TestCheckFindsSlowdown(t *testing.T) {
	const runs, least = 10, 9
	if got := failuresOf(t, runs, plant(t, "late"), plant(t, "later")); got < least {
		t.Errorf("a slowdown of 20 %% failed %d of %d checks, want at least %d", got, runs, least)
	}
}

//test:stress
//test:alone
func TestCheckPassesPluginAgainstItself(t *testing.T) {
	const runs, most = 20, 1
	plugin := plant(t, "sound")
	if got := failuresOf(t, runs, plugin, plugin); got > most {
		t.Errorf("a plugin failed %d of %d checks against itself, want at most %d", got, runs, most)
	}
}

func failuresOf(t *testing.T, runs int, old, changed string) (failures int) {
	for range runs {
		if failsCheck(t, old, changed, *checkFlags) {
			failures++
		}
	}
	t.Logf("%d of %d checks failed", failures, runs)
	return failures
}
