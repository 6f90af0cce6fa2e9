package compare

import (
	"encoding/json"
	"html"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab/distance"
)

// figures holds the values of some measures, by column.
type figures map[string][]float64

var example = figures{
	"records_mb": {100, 115, 180}, "records_p50": {3, 3, 3}, "records_freeze": {0.01, 0.03, 1.5}, "commit_p50": {2.5, 2.5},
}

// steady returns a focused run of two backends whose figures are the same in every round.
func steady(rounds int, values figures) *Result {
	return steadyOf([]string{"one", "two"}, rounds, values)
}

func steadyOf(backends []string, rounds int, values figures) *Result {
	r := &Result{Focused: true, Rounds: rounds, Workload: defaultWorkload}
	for _, label := range backends {
		r.Contenders = append(r.Contenders, Contender{Label: label, Backend: label, Abilities: &Abilities{}})
	}
	for key, columns := range values {
		for c, value := range columns {
			r.add(key, c, slices.Repeat([]float64{value}, rounds)...)
		}
	}
	return r
}

// add adds a column's value of a measure for each round.
func (r *Result) add(key string, column int, values ...float64) *Result {
	for round, value := range values {
		s := Sample{Round: round, Value: value}
		s.Measure, s.Contender = r.locate(key, column)
		r.Samples = append(r.Samples, s)
	}
	return r
}

// saved returns a run as it is read back from JSON.
func saved(t *testing.T, r *Result) (read *Result) {
	t.Helper()
	data, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(data, &read); err != nil {
		t.Fatal(err)
	}
	return read
}

func summaryOf(r *Result) string { return summarize(r, judge(r)).text("%s\n", "  ") }

func wantAll(t *testing.T, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing from:\n%s", want, got)
		}
	}
}

func TestOneSummaryInEveryFormat(t *testing.T) {
	const want = `Warning: the machine was busy: other programs used 50 % of its CPUs between turns.

Compared with one, two has:
  1.15 times the throughput (1.13 to 1.17): better
  1.00 times the latency (0.98 to 1.02): no clear difference; it is at most 2 % either way, too little to choose by
  3.00 times the outage with a frozen follower (2.94 to 3.06): worse, but too little to choose by
  1.00 times the metadata commit latency (0.98 to 1.02): no clear difference; it is at most 2 % either way, too little to choose by

Compared with one, isr has:
  1.80 times the throughput (1.77 to 1.84): better
  1.00 times the latency (0.98 to 1.02): no clear difference; it is at most 2 % either way, too little to choose by
  150 times the outage with a frozen follower (147 to 153): worse

Compared with two, isr has:
  1.57 times the throughput (1.54 to 1.60): better
  1.00 times the latency (0.98 to 1.02): no clear difference; it is at most 2 % either way, too little to choose by
  50 times the outage with a frozen follower (49 to 51): worse

Workload: records of 1000 random bytes on 12 partitions, with the latency taken at 1000 records a second.
The intervals of the ratios hold all together with 95 % confidence.

Recommendation:
  For the metadata, either one or two will do.
  For topics, choose two for riding out a frozen follower; or isr for higher throughput.
  The machine was not idle, so repeat the run before you rely on this.
`
	for _, focused := range []bool{true, false} {
		r := steady(6, example)
		r.Focused, r.Machine.Busy = focused, 0.5
		want := want
		if !focused {
			want = strings.Replace(want, "will do.", "will do (outages were not measured).", 1)
		}
		r.Warnings = []string{"the machine was busy: other programs used 50 % of its CPUs between turns"}
		var table strings.Builder
		if err := r.PrintTable(&table); err != nil || !strings.HasSuffix(table.String(), want) {
			t.Errorf("got %v and\n%s\nwant it to end with\n%s", err, &table, want)
		}
		for name, write := range map[string]func(io.Writer) error{"markdown": r.PrintMarkdown, "html": r.PrintHTML} {
			rest, found := strings.ReplaceAll(html.UnescapeString(printed(t, write)), "<small>", ": "), false
			for line := range strings.Lines(want) {
				if _, rest, found = strings.Cut(rest, strings.Trim(line, " :\n")); !found {
					t.Fatalf("%s lacks %q, or has it too early", name, line)
				}
			}
		}
	}
}

func TestRecommendation(t *testing.T) {
	const holds = " This holds for the machine and the load of this run."
	three := []string{"a", "b", "c"}
	inMemoryRun := steady(6, figures{"commit_p50": {2, 1}})
	inMemoryRun.Machine.Disk = inMemory
	behind := steady(6, figures{"records_p50": {900, 3}})
	behind.Warnings = []string{"one fell behind at 1000 records a second, so its latency includes a backlog; lower --rate"}
	behind.Machine.Busy = 0.5
	onlyCommits := steady(6, figures{"commit_p50": {1, 1}})
	onlyCommits.Focused = false
	for _, tt := range []struct {
		name string
		r    *Result
		want string
	}{
		{"equals", steady(6, figures{"commit_p50": {1, 1}}), "For the metadata, either one or two will do." + holds},
		{"only commits", onlyCommits, "For the metadata, either one or two will do (outages were not measured)." + holds},
		{"certain but small", steady(6, figures{"commit_p50": {1, 1.03}}), "For the metadata, either one or two will do." + holds},
		{"a winner", steady(6, figures{"commit_p50": {2, 1}}), "For the metadata, choose two for faster commits." + holds},
		{
			"a trade", steady(6, figures{"commit_p50": {2, 1}, "outage_kill": {1, 3}}),
			"For the metadata, choose one for replacing a killed controller sooner; or two for faster commits." + holds,
		},
		{"one of three is behind", steadyOf(three, 6, figures{"commit_p50": {2, 1, 1}}), "For the metadata, either b or c will do." + holds},
		{"the last of three wins", steadyOf(three, 6, figures{"commit_p50": {3, 2, 1}}), "For the metadata, choose c for faster commits." + holds},
		{"three equals", steadyOf(three, 6, figures{"commit_p50": {1, 1, 1}}), "For the metadata, any of a, b and c will do." + holds},
		{
			"two rounds", steady(2, figures{"commit_p50": {9, 1}}), "For the metadata, this run is too short to choose between one and two. " +
				"The metadata commit latency has too few rounds for an interval; measure it with --only commits --rounds 20.",
		},
		{
			"noise", steady(6, nil).add("commit_p50", 0, 1, 1.1, 1, 0.9, 1, 1).add("commit_p50", 1, 1, 1, 1, 1, 1, 1),
			"For the metadata, either one or two will do. The metadata commit latency could still differ by 8 %; to narrow that, measure with --only commits --rounds 20.",
		},
		{
			"one lead is proven, and a similar one is not",
			steady(3, figures{"records_mb": {100, 100, 200}}).add(freezeTopic, 0, 0.01, 0.01, 0.01).add(freezeTopic, 1, 0.004, 0.01, 0.025).add(freezeTopic, 2, 1, 1, 1),
			"For topics, choose one or two for riding out a frozen follower; or isr for higher throughput (still wide open: the outage with a frozen follower).",
		},
		{
			"a trade that is proven against only one of two",
			steady(3, figures{freezeTopic: {0.01, 0.01, 1}}).add("records_mb", 0, 100, 100, 100).add("records_mb", 1, 90, 130, 210).add("records_mb", 2, 200, 200, 200),
			"For topics, choose one or two for riding out a frozen follower; or isr for higher throughput",
		},
		{
			"one of two measures is wide open", steady(3, figures{"commit_p50": {1, 1}}).add("outage_kill", 0, 1, 1, 1).add("outage_kill", 1, 0.7, 1, 1.4),
			"For the metadata, either one or two will do (still wide open: the outage after a killed controller).",
		},
		{"the winner does not sync", steady(6, figures{"commit_p50": {2, 1}, "syncs": {100, 0}}), "For the metadata, choose two for faster commits. Do not choose two for speed"},
		{
			"the winner reports no syncs", steady(6, figures{"commit_p50": {2, 1}, "syncs": {100}, curve[0].key(): {1, 1}}),
			"For the metadata, choose two for faster commits. Before you choose two, check",
		},
		{
			"a backlog on a busy machine", behind, "For topics, choose two for lower latency. The latency of one includes a backlog, " +
				"so repeat the run with a lower --rate before you choose by latency. The machine was not idle",
		},
		{"tmpfs", inMemoryRun, "For the metadata, choose two for faster commits. The data was in memory, so repeat the run on a disk before you rely on this."},
	} {
		if got := strings.Join(recommend(tt.r, judge(tt.r)), " "); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestLargeRatioOfShortOutagesIsGivenAsATime(t *testing.T) {
	r := steady(3, nil).add(freezeTopic, 0, 0.01, 0.01, 0.01).add(freezeTopic, 1, 0.008, 0.01, 0.012)
	wantAll(t, summaryOf(r), "no clear difference; it is under 0.05 s either way, too little to choose by")
}

func TestFallbacksAreLeftOut(t *testing.T) {
	for _, tt := range []struct {
		rounds []int
		want   string
	}{
		{[]int{4, 5}, "Compared with one, two has:\n  1.00 times the throughput"},
		{[]int{4, 0, 1, 2, 3, 5}, "This run has no figure for two contenders"},
	} {
		r := steady(6, figures{"records_mb": {100}}).add("records_mb", 1, 100, 100, 100, 100, 400, 400)
		for _, round := range tt.rounds {
			r.Fallbacks = append(r.Fallbacks, Remark{Measure: "records_mb", Contender: 1, Round: round, Why: "it stalled"})
		}
		got := summaryOf(r)
		wantAll(t, got, tt.want, "Before you choose two for topics")
		if !strings.HasPrefix(got, "Warning: a topic on two fell back to in-sync replicas, first in round 5: it stalled") {
			t.Errorf("the warning does not come first:\n%s", got)
		}
	}
}

// Three rounds cannot prove even this difference, but the summary must not hide it.
func TestSixteenfoldInThreeRounds(t *testing.T) {
	r := steady(3, example).add("outage_kill", 0, 0.13, 0.24, 0.16).add("outage_kill", 1, 2.9, 2.6, 2.7)
	wantAll(t, summaryOf(r), "16 times the outage after a killed controller (", "not certain, but worse by a factor of 11 or more in all 3 rounds",
		"For the metadata, this run is too short to choose")
	if got := printed(t, r.PrintTable); !strings.Contains(got, "0.160 s (0.130 to 0.240)") || !strings.Contains(got, "their range") {
		t.Errorf("the table does not give the range as such:\n%s", got)
	}
}

func TestSummaryOfFiveComparesWithTheFirst(t *testing.T) {
	r := steadyOf(strings.Fields("a b c d e"), 10, figures{"commit_p50": {4, 2, 1, 8, 16}, "records_mb": {50, 50, 50, 50, 55, 60}})
	got := summaryOf(r)
	if strings.Count(got, "Compared with") != 5 || strings.Count(got, "Compared with a,") != 5 {
		t.Errorf("want four backends and isr compared with the first:\n%s", got)
	}
	wantAll(t, printed(t, r.PrintTable), "choose c for faster commits", "4.00 ms 2.00 ms 1.00 ms 8.00 ms 16.0 ms (4.00 to 4.00)")
}

func TestNotesOnCertificates(t *testing.T) {
	r := steadyOf([]string{"etcd-raft", "mine"}, 3, example)
	got := printed(t, r.PrintTable)
	wantAll(t, got, "conformance level 3 (quick), built in no certificate", "carries topics yes yes, not certified")
	if strings.Contains(got, "own tests") || strings.Contains(got, "--certificate") {
		t.Errorf("the default report has notes on certificates:\n%s", got)
	}
	r.Focused = false
	wantAll(t, printed(t, r.PrintTable), "etcd-raft to level 3", "--certificate DIR")
}

func TestNoTwoRowsHaveTheSameName(t *testing.T) {
	r := simulated(1, 3, func(string) float64 { return 1 })
	r.Distance.RTT = time.Millisecond
	var names []string
	for _, table := range r.tables(judge(r)) {
		for _, row := range table.rows {
			label, _ := row[0].(string)
			names = append(names, strings.TrimPrefix(label, "outage: "))
		}
	}
	for _, l := range summarize(r, judge(r)).Matches[0].Lines {
		_, name, _ := strings.Cut(l.Claim, " times ")
		names = append(names, strings.TrimSuffix(name, l.interval()))
	}
	for i, name := range names {
		if slices.Index(names, name) != i {
			t.Errorf("two rows are called %q", name)
		}
	}
}

func TestDistanceInASavedResult(t *testing.T) {
	r := steady(3, example)
	r.Distance = distance.Layout{RTT: 2 * time.Millisecond}
	r = saved(t, r)
	wantAll(t, printed(t, r.PrintTable), "Measured with a round trip of 2ms between nodes.", "median, in round trips of 2ms 1.25 1.25")
	wantAll(t, printed(t, r.PrintHTML), "in round trips: 1.50 on one, 1.50 on two, 1.50 on isr")
	wantAll(t, printed(t, func(w io.Writer) error { return PrintDiff(w, steady(3, example), r) }), "the runs had different networks")
}
