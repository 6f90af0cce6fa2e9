package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/sim/tally"
)

func searches(t *testing.T) []job {
	t.Helper()
	all, err := planOf(map[string]string{"test/new/a_test.go": tagged + `
//test:stress -seed=${SEED} /${BACKEND}
func TestBroken()
//test:long
//test:stress -from=${SEED}
func TestBrokenNever()`})
	must.NoError(t, err)
	checks, err := choose(all, []string{"all", "new"}, regexp.MustCompile("new"))
	must.NoError(t, err)
	same(t, names(checks), "new:long TestBrokenNever")
	jobs, err := choose(all, []string{stress}, regexp.MustCompile(""))
	must.NoError(t, err)
	return jobs
}

func TestASearchContinuesAfterAFindAndSaysHowToRepeatIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		jobs, began := searches(t), time.Now()
		var out strings.Builder
		report, ran := newReport(&out, 0), map[string]bool{}
		search(t.Context(), options{duration: 270 * time.Second, seed: 7, jobs: 1}, jobs, func(ctx context.Context, j job) result {
			ran[strings.Join(j.args, " ")] = true
			if j.tests[0] == "TestBroken" {
				return result{job: j, err: errors.New("found")}
			}
			return result{job: j, interrupted: !sleep.For(ctx, time.Minute), err: ctx.Err()}
		}, report)
		if took := time.Since(began); took != 270*time.Second || len(ran) != 6 || !ran["-from=7"] {
			t.Errorf("after %v, these have run: %v; want the find and five different seeds", took, ran)
		}
		verdict := fmt.Sprint(report.finish())
		commands := regexp.MustCompile(`test/run.sh -seed 7 -only '(.*)' (\S+)`).FindAllStringSubmatch(verdict, -1)
		if len(commands) != 1 {
			t.Fatalf("want one command in: %s", verdict)
		}
		again, err := choose(jobs, commands[0][2:], regexp.MustCompile(commands[0][1]))
		must.NoError(t, err)
		same(t, names(seeded(again, 7)), "new:stress TestBroken -seed=7 /etcd-raft")
	})
}

func TestASearchReportsTheRateOfTheSimulation(t *testing.T) {
	jobs := searches(t)[:1]
	t.Chdir("../..")
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		report := newReport(&out, 0)
		search(t.Context(), options{duration: 150 * time.Second, seed: 7, jobs: 1}, jobs, func(ctx context.Context, j job) result {
			if !sleep.For(ctx, time.Minute) {
				return result{job: j, interrupted: true, err: ctx.Err(), seeds: tally.Tally{{Series: "TestBroken", Seeds: 5}}}
			}
			return result{job: j, err: errors.New("found"), seeds: tally.Tally{{Series: "TestBroken", Seeds: 10, Failed: []int{3}}}}
		}, report)
		if report.finish() == nil {
			t.Error("the search has passed")
		}
		for _, want := range []string{`TestBroken +25 +0 +2, with`, `no seed has reached \d+ of`, `core/cluster/controller/\w+.go:\d+: `} {
			if !regexp.MustCompile(want).MatchString(out.String()) {
				t.Errorf("the report lacks %q:\n%s", want, &out)
			}
		}
	})
}

func TestARoundEndsWithOneJobThatRunsAlone(t *testing.T) {
	all, last := []job{{stage: stage{name: "a", load: alone}}, {stage: stage{name: "b", load: alone}}, {}}, map[string]bool{}
	for seed := range uint64(20) {
		jobs, _ := round(all, seed)
		if len(jobs) != 2 || jobs[1].load != alone {
			t.Fatalf("seed %d: got %q", seed, names(jobs))
		}
		last[jobs[1].name()] = true
	}
	if len(last) != 2 {
		t.Errorf("only %v has its turn", last)
	}
}

func TestAFindSurvivesTheEndOfTheSearch(t *testing.T) {
	t.Chdir(t.TempDir())
	must.NoError(t, os.MkdirAll(logDir, 0o755))
	for script, want := range map[string]bool{
		`echo ok`:                               false,
		`trap 'echo FOUND late' TERM`:           false,
		`echo FOUND ./protocol FuzzA`:           true,
		`echo FLAKY TestA in core`:              true,
		`echo "04 restart    1.2s  FAILED: S1"`: true,
		`echo '{"Action":"fail","Test":"TestA/a"}' >$GOTESTSUM_JSONFILE`: true,
	} {
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan result, 1)
		go func() {
			done <- (&workshop{}).run(ctx, job{tier: stress, command: script + "; (: >started; exec sleep 600)"})
		}()
		must.Eventually(t, "the job's start", func() bool { return os.Remove("started") == nil })
		cancel()
		if r := <-done; r.failed() != want {
			t.Errorf("%s: failed is %v, want %v", script, r.failed(), want)
		}
	}
}
