//go:build integration

package attacks

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

func buildLibrary(t *testing.T) string {
	t.Helper()
	plugin := filepath.Join(t.TempDir(), "library")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-w", "-o", plugin, "./library").CombinedOutput(); err != nil {
		t.Fatalf("build the plugin: %v\n%s", err, out)
	}
	return plugin
}

func TestAFailedStartBreaksNoRule(t *testing.T) {
	plugin, blame := buildLibrary(t), regexp.MustCompile(`BROKEN|broken in|is broken|breaks|No leader|FAILED: [A-Z]`)
	const stack = `(?s)panic: the library gave up.*library/main\.go:\d+`
	tests := []struct{ habit, only, want string }{
		{"panics-in-main", "", stack},
		{"panics-in-describe", "", stack},
		{"panics-in-validate", "", stack},
		{"panics-in-start", "", stack},
		{"panics-in-open", "", stack + `.*the run ended early`},
		{"panics-in-open", "03 fields", stack},
		{"panics-in-open", "open modes", stack},
		{"hides-a-field", "", `main\.vote\.logTerm is not exported`},
		{"hides-a-field", "30", `main\.vote\.logTerm is not exported`},
	}
	sideBySide(len(tests), func(i int) {
		tt, args := tests[i], []string{"plugin", "verify", plugin, "--quick"}
		if tt.only != "" {
			args = append(args, "--only", tt.only)
		}
		out, err := exec.CommandContext(t.Context(), quorate, append(args, "--", tt.habit)...).CombinedOutput()
		if err == nil || blame.Match(out) || !regexp.MustCompile(`(?s)the plugin did not start.*`+tt.want).Match(out) {
			t.Errorf("%s: got %v, want a failed start that matches %s and blames no rule:\n%s", tt.habit, err, tt.want, out)
		}
	})
}

//test:long
func TestKitJudgesWrappedLibraries(t *testing.T) {
	plugin := buildLibrary(t)
	const (
		stack  = `panic: the library gave up in \w+\n *goroutine .*\n *main\.habit\.panicIn`
		crash  = `L8: replica 1 exited with code 2: ` + stack
		missed = `not run: the fault did not reach the plugin's storage: `
		kept   = `not run: the backend kept its log`
		passed = `\nPASSED the selected`
	)
	tests := []struct {
		habit      string
		only, want []string
	}{
		{"ignores-sync-errors", []string{"real sync"}, []string{`S2: every sync of second.log fails with EIO, but the process keeps running`}},
		{"hides-its-tail", []string{"36 a long"}, []string{`not be set up .* It needs the plugin to .*count uncommitted entries in the last_index`}},
		{"panics-in-stop", []string{"07 "}, []string{crash, `: L8 broken in 1 case\n`}},
		{"panics-in-sync", []string{"real sync"}, []string{crash, `second.log fails with EIO, and the process exits with 2, want 74`}},
		{"panics-in-recovery", []string{"16 damaged"}, []string{`start: replica 1 exited with code 2: ` + stack, `S3: a bit of MANIFEST .* exited with code 2`}},
		{"forgets-after-damage", []string{"16 damaged"}, []string{`S3: a bit of MANIFEST .* leads without committed entry`}},
		{"forgets-with-a-busy-manifest", []string{"16 damaged"}, []string{`S3: a bit of MANIFEST .* leads without committed entry`}},
		{"has-its-own-log", []string{"16 "}, []string{
			`syncs fail .*` + missed + `.*second.log`, `under load .*` + missed + `.*second.log`, `\nS2 +not judged`, `real sync fails .* ok\n`, passed,
		}},
		{"checks-no-faults", []string{"06 more", "17 s", "16 writes", "16 a leader", "16 reads"}, []string{`(?s)(s  ` + missed + `.*){5}`, `elect nobody .* ok\n`, passed}},
		{"keeps-its-log", []string{"14 ", "installs", "18 "}, []string{`(?s)(s  ` + kept + `.*){4}`, passed}},
		{"compacts-late", []string{"14 ", "18 compaction", "18 a follower"}, []string{`(?s)(s  ok\n.*){3}`, passed}},
		{"has-a-small-window", []string{"06 ", "07 ", "08 ", "01 "}, []string{`(?s)(s  ok\n.*){5}`, passed}},
	}
	sideBySide(len(tests), func(i int) {
		tt := tests[i]
		args := []string{"plugin", "verify", plugin, "--level", "3", "--quick"}
		for _, only := range tt.only {
			args = append(args, "--only", only)
		}
		out, err := exec.CommandContext(t.Context(), quorate, append(args, "--", tt.habit)...).CombinedOutput()
		for _, want := range tt.want {
			if !regexp.MustCompile(want).Match(out) {
				t.Errorf("%s: the report (%v) does not match %s:\n%s", tt.habit, err, want, out)
				return
			}
		}
	})
}
