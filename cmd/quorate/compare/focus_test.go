package compare

import (
	"encoding/json"
	"io"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab/distance"
)

// focused returns a focused run in which every figure is steady, except those of the noisy measures.
func focused(rounds int, noisy ...string) *Result {
	r := &Result{Focused: true, Rounds: rounds, Contenders: []Contender{{Label: "one"}, {Label: "two"}}}
	for key, columns := range map[string][]float64{
		"records_mb": {70, 70, 70}, "records_p50": {3, 3, 5}, "cpu_record": {20, 30, 8}, "records_freeze": {0.01, 0.03, 1.5}, "commit_p50": {2.5, 2.5},
	} {
		for c, value := range columns {
			for round := range rounds {
				s := Sample{Round: round, Value: value}
				s.Measure, s.Contender = r.locate(key, c)
				if slices.Contains(noisy, key) {
					s.Value *= math.Exp(float64((round + c) % 3))
				}
				r.Samples = append(r.Samples, s)
			}
		}
	}
	return r
}

func TestAgenda(t *testing.T) {
	cfg := Config{Focused: true, Arguments: []string{"one", "two"}}
	for _, tt := range []struct {
		name    string
		result  *Result
		minutes int
		want    string
	}{
		{"before the first look", focused(2), 9, "records_mb records_p50 cpu_record records_kill records_freeze records_slow commit_p50 outage_kill"},
		{"all is decided", focused(3), 2, ""},
		{"some are open", focused(3, "cpu_record", "commit_p50"), 2, "cpu_record commit_p50"},
		{"out of time", focused(3, "commit_p50"), 5, ""},
		{"an essential is open", focused(3, "cpu_record", "commit_p50"), 5, "cpu_record"},
		{"out of extra time", focused(3, "cpu_record"), 8, ""},
		{"no look is left", focused(lastLook, "commit_p50"), 2, ""},
	} {
		if got := strings.Join(cfg.agenda(tt.result, time.Duration(tt.minutes)*time.Minute, 30*time.Second), " "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestFlagsThatEndTheFocus(t *testing.T) {
	for _, cfg := range []Config{{All: true}, {Full: true}, {Rounds: 3}, {Only: []string{"records"}}, {Skip: []string{"records"}}} {
		if cfg.canFocus() {
			t.Errorf("%s is focused", command(cfg))
		}
	}
	if cfg := (Config{}); !cfg.canFocus() {
		t.Errorf("%s is not focused", command(cfg))
	}
}

func TestSummary(t *testing.T) {
	const want = `What to pick:
  latency: one (3.00 ms) or two (3.00 ms), over isr (5.00 ms)
  CPU per record: isr (8.00 µs), over one (20.0 µs) and two (30.0 µs)
  CPU per record: one (20.0 µs), over two (30.0 µs)
  a frozen follower: one (0.010 s) or two (0.030 s), over isr (1.50 s)

Equal within 20 % (outages: plus 0.05 s):
  one and two: throughput, latency, a frozen follower
  one and isr: throughput
  two and isr: throughput

Still open after 3 rounds (--full measures for longer):
  one and two: metadata commits
`
	r := focused(3, "commit_p50")
	var table strings.Builder
	if err := r.PrintTable(&table); err != nil || !strings.HasSuffix(table.String(), want) {
		t.Errorf("got %v and\n%s\nwant it to end with\n%s", err, &table, want)
	}
	for name, write := range map[string]func(io.Writer) error{"markdown": r.PrintMarkdown, "html": r.PrintHTML} {
		got := printed(t, write)
		for line := range strings.Lines(want) {
			if !strings.Contains(got, strings.Trim(line, " :\n")) {
				t.Errorf("%s lacks %q", name, line)
			}
		}
	}
}

func TestOpenPairsLean(t *testing.T) {
	got := printed(t, focused(4, "commit_p50", "records_freeze").PrintTable)
	if !strings.Contains(got, "metadata commits one and isr: a frozen follower (leans to one)") {
		t.Errorf("want a leaning only where one column led in every round, got %s", got)
	}
}

func TestDistanceInASavedResult(t *testing.T) {
	r, saved := focused(3), &Result{}
	r.Distance = distance.Layout{RTT: 2 * time.Millisecond}
	if err := json.Unmarshal([]byte(printed(t, func(w io.Writer) error { return printComparison(w, r, "json") })), saved); err != nil {
		t.Fatal(err)
	}
	got := printed(t, saved.PrintTable) + printed(t, func(w io.Writer) error { return PrintDiff(w, focused(3), saved) })
	for _, want := range []string{
		"Measured with a round trip of 2ms between nodes.", "Median latency of a record in round trips: 1.50 on one, 1.50 on two, 2.50 on isr.",
		"On this network, choose one or two for latency.", "in round trips of 2ms 1.25 1.25", "the runs had different networks",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing from %s", want, got)
		}
	}
}
