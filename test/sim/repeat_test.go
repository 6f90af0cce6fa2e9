//go:build integration

package sim

import (
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var repeats = flag.Int("repeats", 20, "number of seeds that TestRepeat runs twice")

// A seed prints the same trace among other seeds, where a failure is found, and in a process of its
// own, where the failure is examined.
//
//test:gate -every=5
func TestRepeat(t *testing.T) {
	program := simulation(t)
	randomSeeds("").repeat(t, program, *from, *repeats)
	sweep("").repeat(t, program, *from, *repeats/4)
	tiers("").repeat(t, program, *from, *repeats/4)
	histories("").repeat(t, program, *from, *repeats/10)
	ordeals("").repeat(t, program, *from, *repeats/10)
}

func (s suite) repeat(t *testing.T, program string, first, count int) {
	for i, want := range s.traces(t, program, first, count) {
		t.Run(fmt.Sprint(s.test, "-", first+i), func(t *testing.T) {
			t.Parallel()
			got := s.traces(t, program, first+i, 1)[0]
			same := 0
			for same < min(len(got), len(want)) && got[same] == want[same] {
				same++
			}
			near := func(lines []string) []string { return lines[max(0, same-5):min(len(lines), same+5)] }
			if diff := cmp.Diff(near(want), near(got)); diff != "" {
				t.Errorf("the traces differ from line %d on (-among other seeds +alone):\n%s", same+1, diff)
			}
		})
	}
}

// traceLine matches an event, which begins with its simulated time.
var traceLine = regexp.MustCompile(`(?m)^ +\d+\.\d{4}  .*$`)

// traces runs seeds in one process, and returns the events of each.
func (s suite) traces(t *testing.T, program string, first, count int) (all [][]string) {
	t.Helper()
	out, err := s.worker(t.Context(), program, first, count, "-trace").CombinedOutput()
	if err != nil {
		t.Fatalf("run %d seeds from %d: %v; %s shows the failure", count, first, err, s.test)
	}
	for text := range strings.SplitSeq(string(out), "=== RUN") {
		if events := traceLine.FindAllString(text, -1); events != nil {
			all = append(all, events)
		}
	}
	if len(all) != count {
		t.Fatalf("got %d traces, want %d:\n%s", len(all), count, out)
	}
	return all
}
