package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/test/must"
)

func TestJobsShareTheMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var jobs []job
		for i, s := range []stage{{load: heavy}, {load: heavy}, {load: alone}, {load: background}, {load: background}, {}, {}, {lock: "x"}, {lock: "x"}} {
			jobs = append(jobs, job{stage: s, label: fmt.Sprint(i)})
		}
		began, ends := time.Now(), make([]string, len(jobs))
		schedule(t.Context(), jobs, 3, func(_ context.Context, j job) result {
			time.Sleep(map[load]time.Duration{heavy: 10, background: 50, light: 11, alone: 1}[j.load])
			return result{job: j, err: errors.New("a failure stops nothing")}
		}, func(r result) { ends[slices.Index(names(jobs), r.job.name())] = time.Since(began).String() })
		same(t, ends, "10ns", "20ns", "51ns", "50ns", "101ns", "11ns", "22ns", "31ns", "42ns")
	})
}

func TestOnlyBackgroundJobsRunBesideAWideOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var jobs []job
		for i, l := range []load{light, wide, light, background, background} {
			jobs = append(jobs, job{load: l, label: fmt.Sprint(i)})
		}
		began, ends := time.Now(), make([]string, len(jobs))
		schedule(t.Context(), jobs, 3, func(_ context.Context, j job) result {
			time.Sleep(map[load]time.Duration{light: 10, wide: 50, background: 20}[j.load])
			return result{job: j}
		}, func(r result) { ends[slices.Index(names(jobs), r.job.name())] = time.Since(began).String() })
		same(t, ends, "10ns", "60ns", "70ns", "20ns", "40ns")
	})
}

func TestAJobPassesOnlyIfItsTestsRan(t *testing.T) {
	events := filepath.Join(t.TempDir(), "events")
	must.NoError(t, os.WriteFile(events, []byte(`{"Action":"output","Test":"TestA","Output":" a.go:1: SKIPPED: no kcat\n"} {"Action":"pass","Test":"TestA"} {"Action":"pass"}`), 0o600))
	for _, j := range []job{{tests: []string{"TestB"}}, {tests: []string{"TestA"}, args: []string{"/renamed"}}} {
		if (&result{job: j}).count(events) == nil {
			t.Errorf("%v %v passed without running", j.tests, j.args)
		}
	}
	r := result{job: job{tests: []string{"TestA"}}}
	must.NoError(t, r.count(events))
	same(t, r.untested, "SKIPPED: no kcat")
}

func TestAnEchoedScriptLineIsNoSkip(t *testing.T) {
	events := filepath.Join(t.TempDir(), "events")
	must.NoError(t, os.WriteFile(events, []byte(`{"Output":"    > [!exec:sh] skip 'SKIPPED: no sh'\n"}
		{"Output":"    > [!exec:cargo] skip 'SKIPPED: no cargo'\n"} {"Output":"  cmd.go:1: SKIPPED: no cargo\n"}`), 0o600))
	var r result
	must.NoError(t, r.count(events))
	same(t, r.untested, "SKIPPED: no cargo")
}

func TestARunPassesOnlyIfEveryJobDid(t *testing.T) {
	w := &workshop{}
	t.Chdir(t.TempDir())
	must.NoError(t, os.MkdirAll(logDir, 0o755))
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	for _, tt := range []struct {
		result result
		want   string
	}{
		{w.run(t.Context(), job{stage: stage{name: "good", command: "true"}}), "<nil>"},
		{w.run(t.Context(), job{stage: stage{name: "bad", command: "false"}}), "FAILED:\n  bad"},
		{w.run(interrupted, job{stage: stage{name: "late", command: "true"}}), "interrupted"},
	} {
		p := newReport(io.Discard, 1)
		p.add(tt.result)
		if got := fmt.Sprint(p.finish()); !strings.HasPrefix(got, tt.want) {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

// inNewRepository changes to an empty directory, and returns a function that commits its files.
func inNewRepository(t *testing.T) (commit func()) {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("SKIPPED, and so not tested: skipping the checks that have passed (missing git)")
	}
	t.Chdir(t.TempDir())
	return func() {
		shell(t, "git init -q && git add -A && git -c user.name=t -c user.email=t@example.com commit -q --allow-empty -m t")
	}
}

func shell(t *testing.T, script string) {
	t.Helper()
	if out, err := exec.Command("sh", "-c", script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

func TestAJobIsSkippedOnlyWhileItsInputsAreUnchanged(t *testing.T) {
	for change, want := range map[string][]string{
		"true":                  {"always:"},
		"echo >a.go":            {"always:"},
		"echo >src/a.rs":        {"always:", "rust:"},
		"touch src/new.rs":      {"always:", "rust:"},
		"rm src/a.rs":           {"always:", "rust:"},
		"chmod +x src/a.rs":     {"always:", "rust:"},
		"git branch -D release": {"always:", "rust:"},
		"rm -rf .git":           {"always:", "rust:"},
	} {
		t.Run(change, func(t *testing.T) {
			commit := inNewRepository(t)
			shell(t, "mkdir src && touch a.go src/a.rs")
			commit()
			shell(t, "git branch release && "+change)
			jobs := []job{{stage: stage{name: "always"}}, {stage: stage{name: "rust", inputs: []string{"*.rs"}}}}
			same(t, names(withoutUnchanged(t.Context(), jobs, "release", io.Discard)), want...)
			commit()
			same(t, names(withoutUnchanged(t.Context(), jobs, "release", io.Discard)), want...)
		})
	}
}

func TestTheLedgerKeepsCPUTimeUntilAJobFails(t *testing.T) {
	path, j := filepath.Join(t.TempDir(), "passed.tsv"), job{stage: stage{name: "a", tier: gate}}
	must.NoError(t, os.WriteFile(path, []byte("a:gate\t2026-01-01\tcommit\tsum\t5\n"), 0o600))
	reopen := func() *ledger {
		l, err := openLedger(path, []job{j})
		must.NoError(t, err)
		l.present = code{"sum", "commit"}
		return l
	}
	if !reopen().current(j) {
		t.Error("a pass without a CPU time does not count")
	}
	must.NoError(t, reopen().record(result{job: j, took: 3 * time.Second, cpu: 7 * time.Second}))
	if p := reopen().passes[j.name()]; p.seconds != 3 || p.cpuSeconds != 7 {
		t.Errorf("got %+v, want 3 seconds and 7 CPU seconds", p)
	}
	must.NoError(t, reopen().record(result{job: j, err: io.EOF}))
	if reopen().current(j) {
		t.Error("a job that has failed since its pass counts as passed")
	}
}

func TestPassesHoldUntilTheCodeChanges(t *testing.T) {
	commit := inNewRepository(t)
	commit()
	must.NoError(t, errors.Join(os.Mkdir("bin", 0o755), os.WriteFile(".gitignore", []byte("/bin/"), 0o600), os.WriteFile("a.go", nil, 0o600)))
	var jobs []job
	for _, name := range []string{"passed", "failed", "skipped"} {
		jobs = append(jobs, job{stage: stage{name: name, tier: long}})
	}
	reopen := func() *ledger {
		l, err := openLedger(ledgerFile, jobs)
		must.NoError(t, err)
		l.present, err = presentCode(t.Context(), ".")
		must.NoError(t, err)
		return l
	}
	l := reopen()
	for _, r := range []result{{job: jobs[0]}, {job: jobs[1], err: io.EOF}, {job: jobs[2], untested: []string{"no kcat"}}} {
		must.NoError(t, l.recordUnlessEdited(t.Context(), r))
	}
	commit()
	same(t, names(slices.DeleteFunc(slices.Clone(jobs), reopen().current)), "failed:long", "skipped:long")
	must.NoError(t, reopen().status(io.Discard, jobs[:1]))

	must.NoError(t, os.WriteFile("a.go", []byte("changed"), 0o600))
	if l.recordUnlessEdited(t.Context(), result{job: jobs[1]}) == nil {
		t.Error("a pass was recorded although the code changed under it")
	}
	if reopen().status(io.Discard, jobs[:1]) == nil {
		t.Error("a pass on older code counts")
	}
	reopen().order(jobs)
	same(t, names(jobs), "failed:long", "skipped:long", "passed:long")
}
