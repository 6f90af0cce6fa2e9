package conformance

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestInTime(t *testing.T) {
	const second = time.Second
	good, slow, late, stalled := lap{took: second / 2}, lap{took: 3 * second}, lap{took: 5 * second}, lap{9 * second, 8 * second}
	for _, tt := range []struct {
		name    string
		laps    []lap
		longest float64
		finding string
	}{
		{"in time", []lap{good}, 0.5, ""},
		{"within the margin", []lap{slow}, 3, ""},
		{"bad luck", []lap{late, late, good}, 5, ""},
		{"the machine stalls", []lap{stalled}, 9, ""},
		{"late", []lap{late, late, late}, 5, "stepping down took [5s 5s 5s] in 3 attempts, but the limit is 1s"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var finding string
			run := &trial{ctx: t.Context(), timeline: newTimeline(slog.New(slog.DiscardHandler)), checks: newChecks(func(f Finding) { finding = f.What })}
			left := tt.laps
			func() {
				defer run.recovered()
				run.inTime(timeLimit{"T5", "stepping down", second}, func() (next lap) {
					next, left = left[0], left[1:]
					return next
				})
			}()
			if finding != tt.finding || len(left) > 0 || !slices.Equal(run.times, []Timed{{"T5", "stepping down", tt.longest, 1}}) {
				t.Errorf("found %q, recorded %v, and left %d attempts", finding, run.times, len(left))
			}
		})
	}
}

func TestOnlyGapsAreStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if got := measure(func() { time.Sleep(time.Minute) }); got != (lap{took: time.Minute}) {
			t.Errorf("a wait is measured as %+v", got)
		}
		ended := make(chan struct{})
		close(ended)
		if got := countStalls(time.Now().Add(-time.Second), ended); got != time.Second-longestGap {
			t.Errorf("a gap of a second counts as a stall of %s", got)
		}
	})
}

func TestAReportSaysWhichTimesWereMeasured(t *testing.T) {
	r := sampleReport()
	r.Add(Result{Case: Case{Rules: []string{"T5", "L2"}}, Times: []Timed{{"T5", "stepping down", 1.5, 1}}})
	for _, want := range []string{
		"T5               ok, 2 cases; stepping down took up to 1.500 s (limit 1 s)\n",
		"L2               ok, 1 case; its time limit was not measured\n",
		"  - that the backend keeps the time limit of T5: stepping down took up to 1.500 s",
	} {
		if !strings.Contains(r.Text(), want) {
			t.Errorf("the report lacks %q:\n%s", want, r.Text())
		}
	}
}
