package main

import (
	"math"
	"path/filepath"
	"strings"
	"testing"
)

func TestSamples(t *testing.T) {
	tests := []struct {
		s                  samples
		median, noise, max float64
		seen               string
	}{
		{nil, 0, 0, 0, "-"},
		{samples{3}, 3, 0, 3, "3.0 s"},
		{samples{4, 2}, 3, 1.0 / 3, 4, "3.0 s ±33 %"},
		{samples{9, 10, 20}, 10, 0.55, 20, "10.0 s ±55 %"},
		{samples{1, 2, 21}, 2, 5, 21, "2.0 s (max 21.0 s)"},
	}
	for _, tt := range tests {
		if got := tt.s.median(); got != tt.median {
			t.Errorf("%v: median %v, want %v", tt.s, got, tt.median)
		}
		if got := tt.s.noise(); math.Abs(got-tt.noise) > 1e-9 {
			t.Errorf("%v: noise %v, want %v", tt.s, got, tt.noise)
		}
		if got := tt.s.max(); got != tt.max {
			t.Errorf("%v: max %v, want %v", tt.s, got, tt.max)
		}
		if got := tt.s.seen("%.1f s"); got != tt.seen {
			t.Errorf("%v: seen %q, want %q", tt.s, got, tt.seen)
		}
	}
}

// A report keeps and marks earlier results in row order, and replaces those that are measured again.
func TestReport(t *testing.T) {
	path := filepath.Join(t.TempDir(), "bench.json")
	early, late := rows[0], rows[len(rows)-1]
	add := func(at row, busy float64, f ...figure) *report {
		t.Helper()
		rep, err := newReport(path, false)
		if err != nil {
			t.Fatal(err)
		}
		if err := rep.add(at, busy, f); err != nil {
			t.Fatal(err)
		}
		return rep
	}
	add(late, 0.5, judged("late", "<= 1", "2", false, nil))
	add(early, 0, shown("early", "old", nil))
	rep := add(early, 0, judged("early", ">= 1", "3 ±1 %", true, table{"a": {"s": {1, 2}}}))
	if err := rep.add(rows[1], 0, nil); err != nil { // an empty result leaves the report unchanged
		t.Fatal(err)
	}
	var b strings.Builder
	if err := rep.print(&b); err != nil {
		t.Fatal(err)
	}
	want := `
| measurement | target | result |                             |
| ----------- | ------ | ------ | --------------------------- |
| early       | >= 1   | 3 ±1 % | reached                     |
| late        | <= 1   | 2      | NOT REACHED * (earlier run) |

\* Other processes were using the CPU before these rows: ` + late.name + ` 50 %. These results are unreliable.
`
	if got := b.String(); !strings.HasSuffix(got, want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	again, err := readReport(path)
	if err != nil {
		t.Fatal(err)
	}
	if got := again.Rows[0].Figures[0].Samples["a"]["s"]; len(got) != 2 || got[1] != 2 {
		t.Errorf("got samples %v, want the ones that were added", got)
	}
}

func TestTargets(t *testing.T) {
	seen := map[string]table{
		afterBurst: {"os": {"MB/s": {300}, "ms max": {10, 30}}, kafkaOS: {"MB/s": {200}, "ms max": {20, 25}}},
		steady:     {kafkaOS: {"ms max": {900}}}, // a load that only Kafka ran does not count
	}
	got := judgeTargets("", seen, []target{{afterBurst, "os", "MB/s", 1.5}, {afterBurst, "os", "MB/s", 1.6}, {afterBurst, "os", "ms max", 1}, {steady, "os", "ms max", 1}})
	var verdicts []string
	for _, f := range append(got, slowest("", seen, "os")...) {
		verdicts = append(verdicts, f.verdict())
	}
	if got, want := strings.Join(verdicts, ", "), "reached, NOT REACHED, reached, NOT REACHED"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSlowestNamesTheStallOfItsOwnTurn(t *testing.T) {
	seen := map[string]table{steady: {"always": {"ms max": {100, 400, 300}, "ms stall": {0, 60, 280}}, kafkaOS: {"ms max": {200}}}}
	if got, want := slowest("", seen, "always")[0].Seen, "2.00 x: 400 and 200; slowest disk write 60"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSlowestNamesTheStealTimeOfEachWorstTurn(t *testing.T) {
	turns := table{"always": {"ms max": {100, 400}, "% steal": {50, 30}}, kafkaOS: {"ms max": {200, 100}, "% steal": {2, 9}}}
	if got, want := slowest("", map[string]table{steady: turns}, "always")[0].Seen, "2.00 x: 400 and 200; steal time 30 % and 2 %"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSlowestNamesAPauseOfTheClient(t *testing.T) {
	for _, paused := range []string{"always", kafkaOS} {
		turns := table{"always": {"ms max": {100}}, kafkaOS: {"ms max": {200}}}
		turns.add(paused, "ms paused", 90)
		if got, want := slowest("", map[string]table{steady: turns}, "always")[0].Seen, "0.50 x: 100 and 200; client paused 90"; got != want {
			t.Errorf("%s: got %q, want %q", paused, got, want)
		}
	}
}
