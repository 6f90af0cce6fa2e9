package compare

import (
	"encoding/json"
	"fmt"
	"html"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/quorate/quorate/cmd/lab/netdelay"
	"github.com/quorate/quorate/test/must"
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

// answerOf returns the answer as a terminal shows it, with single blanks between its words.
func answerOf(t *testing.T, r *Result) string {
	t.Helper()
	return printed(t, func(w io.Writer) error { return r.printAnswer(w, r.answer(judge(r))) })
}

// Saved results: a run of the default questions, and the one that the manual shows.
const (
	focusedResult  = "../../../test/compare/testdata/focused.json"
	backendsResult = "../../../docs/results/backends.json"
)

func readResult(t *testing.T, path string) *Result {
	t.Helper()
	r, err := Read(path)
	must.NoError(t, err)
	return r
}

func wantAll(t *testing.T, got string, wants ...string) {
	t.Helper()
	for _, want := range wants {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing from:\n%s", want, got)
		}
	}
}

func TestEveryFormatBeginsWithTheAnswer(t *testing.T) {
	const want = `Warning: the machine was busy.

Recommendation:
  For the metadata, either one or two will do (outages were not measured).
  For topics, choose two for riding out a frozen follower; or isr for higher throughput.
  The machine was not idle, so repeat the run before you rely on this.

                               one       two                          isr
throughput                     100 MB/s  115 MB/s, better             180 MB/s, better
                                         +15 % (+13 to +17)           +80 % (+77 to +84)
median latency                 3.00 ms   3.00 ms                      3.00 ms
                                         +0.0 % (-2 to +2)            +0.0 % (-2 to +2)
outage with a frozen follower  0.010 s   0.030 s                      1.50 s, worse
                                         +0.020 s (+0.019 to +0.021)  +1.49 s (+1.46 to +1.52)
metadata commit latency        2.50 ms   2.50 ms                      -
                                         +0.0 % (-2 to +2)

Below each mean is its difference from the first column, with an interval. All intervals hold with 95 % confidence.
Workload: records of 1000 random bytes on 12 partitions, with the latency taken at 1000 records a second.

Details
`
	r := steady(6, example)
	r.Machine.Busy, r.Warnings = 0.5, []string{"the machine was busy"}
	var table strings.Builder
	if err := r.PrintTable(&table); err != nil || !strings.HasPrefix(table.String(), want) {
		t.Errorf("got %v and\n%s\nwant it to begin with\n%s", err, &table, want)
	}
	inOrder := []string{
		"Warning: the machine was busy.", "Recommendation", "For topics, choose two", "throughput", "100 MB/s", "115 MB/s", "better", "+15 %", "(+13 to +17)",
		"1.50 s", "worse", "+1.49 s", "(+1.46 to +1.52)", "Below each mean", "Workload: ", "<details", "<summary>Details</summary>", records, "</details>",
	}
	for name, write := range map[string]func(io.Writer) error{"markdown": r.PrintMarkdown, "html": r.PrintHTML} {
		rest := html.UnescapeString(printed(t, write))
		for _, part := range inOrder {
			var found bool
			if _, rest, found = strings.Cut(rest, part); !found {
				t.Fatalf("%s lacks %q, or has it too early", name, part)
			}
		}
	}
}

func TestAnswerFitsOnAScreen(t *testing.T) {
	everything := simulated(1, 20, func(measure string) float64 {
		if measure == "memory_node" {
			return 3
		}
		return 1
	})
	for name, r := range map[string]*Result{"the default run": readResult(t, focusedResult), "every question": everything} {
		var text strings.Builder
		must.NoError(t, r.printAnswer(&text, r.answer(judge(r))))
		if lines := strings.Count(text.String(), "\n"); lines > 30 {
			t.Errorf("%s: got %d lines:\n%s", name, lines, &text)
		}
		wantAll(t, text.String(), "99th percentile of latency", "outage after a killed controller")
	}
	wantAll(t, answerOf(t, everything), "memory per node")
	_, further, _ := strings.Cut(printed(t, everything.PrintTable), furtherTitle)
	wantAll(t, further, "CPU at idle")
}

// swapped returns a run with its first two contenders in the other order.
func swapped(t *testing.T, r *Result) *Result {
	t.Helper()
	r = saved(t, r)
	r.Contenders[0], r.Contenders[1] = r.Contenders[1], r.Contenders[0]
	for i, s := range r.Samples {
		if s.Contender < 2 && !strings.HasPrefix(s.Measure, isrPrefix) {
			r.Samples[i].Contender = 1 - s.Contender
		}
	}
	return r
}

func TestSwappingChangesNoConclusion(t *testing.T) {
	conclusions := func(r *Result) (out []string) {
		findings := judge(r)
		for _, f := range findings {
			for _, p := range f.Pairs {
				for _, c := range [][2]int{{p.A, p.B}, {p.B, p.A}} {
					out = append(out, fmt.Sprint(f.Key, r.label(c[0]), r.label(c[1]), f.beats(c[0], c[1]), f.leads(c[0], c[1]), f.isVague(p.Difference)))
				}
			}
		}
		out = append(out, regexp.MustCompile(`[\w-]+`).FindAllString(strings.Join(recommend(r, findings), " "), -1)...)
		slices.Sort(out)
		return out
	}
	runs := []*Result{readResult(t, focusedResult), readResult(t, backendsResult)}
	random := rand.New(rand.NewPCG(1, 2))
	for n := range 50 {
		runs = append(runs, named(focusedRun(random, 3+n%8, stalls, 1+float64(n)/50)))
	}
	for _, r := range runs {
		if diff := cmp.Diff(conclusions(r), conclusions(swapped(t, r))); diff != "" {
			t.Fatal(diff)
		}
	}
}

func TestVagueDifferenceHasNoNumber(t *testing.T) {
	for name, r := range map[string]*Result{
		"noise":      steady(3, nil).add("commit_p50", 0, 2, 2, 2).add("commit_p50", 1, 1, 3, 9),
		"two rounds": steady(2, figures{"commit_p50": {2, 3}}),
	} {
		if got := answerOf(t, r); !strings.Contains(got, "metadata commit latency 2.00 ms 3.00 ms not measured well enough Below") {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestRecommendation(t *testing.T) {
	const holds = " This holds for the hardware and the load of this run."
	three := []string{"a", "b", "c"}
	inMemoryRun := steady(6, figures{"outage_kill": {2, 1}})
	inMemoryRun.Machine.Disk = inMemory
	behind := steady(6, figures{"records_p50": {900, 3}})
	behind.Warnings = []string{"one fell behind at 1000 records a second, so its latency includes a backlog; lower --rate"}
	behind.Machine.Busy = 0.5
	for _, tt := range []struct {
		name string
		r    *Result
		want string
	}{
		{"equals", steady(6, figures{"outage_kill": {1, 1}}), "For the metadata, either one or two will do." + holds},
		{"only commits", steady(6, figures{"commit_p50": {1, 1}}), "For the metadata, either one or two will do (outages were not measured)." + holds},
		{"certain but small", steady(6, figures{"outage_kill": {1, 1.03}}), "For the metadata, either one or two will do." + holds},
		{"a winner", steady(6, figures{"outage_kill": {2, 1}}), "For the metadata, choose two for replacing a killed controller sooner." + holds},
		{
			"a trade", steady(6, figures{"commit_p50": {2, 1}, "outage_kill": {1, 3}}),
			"For the metadata, choose one for replacing a killed controller sooner; or two for faster commits." + holds,
		},
		{"one of three is behind", steadyOf(three, 6, figures{"outage_kill": {2, 1, 1}}), "For the metadata, either b or c will do." + holds},
		{"the last of three wins", steadyOf(three, 6, figures{"outage_kill": {3, 2, 1}}), "For the metadata, choose c for replacing a killed controller sooner." + holds},
		{
			"the winner of three is only second in one measure",
			steadyOf(three, 6, figures{"commit_p50": {2, 2, 1}}).add("outage_kill", 0, 3, 3, 3, 3, 3, 3).
				add("outage_kill", 1, 0.6, 1.1, 0.6, 1.1, 0.6, 1.1).add("outage_kill", 2, 1, 1, 1, 1, 1, 1),
			"For the metadata, choose c for faster commits. ",
		},
		{"three equals", steadyOf(three, 6, figures{"outage_kill": {1, 1, 1}}), "For the metadata, any of a, b and c will do." + holds},
		{
			"two rounds", steady(2, figures{"outage_kill": {9, 1}}), "For the metadata, this run is too short to choose between one and two. " +
				"To decide the outage after a killed controller between all contenders, measure with --only outages --rounds 20.",
		},
		{
			"noise", steady(6, nil).add("commit_p50", 0, 1, 1.1, 1, 0.9, 1, 1).add("commit_p50", 1, 1, 1, 1, 1, 1, 1),
			"For the metadata, either one or two will do (outages were not measured)." + holds,
		},
		{
			"one lead is proven, and a similar one is not",
			steady(3, figures{"records_mb": {100, 100, 200}}).add(freezeTopic, 0, 0.01, 0.01, 0.01).add(freezeTopic, 1, 0.004, 0.01, 0.025).add(freezeTopic, 2, 1, 1, 1),
			"For topics, choose one or two for riding out a frozen follower; or isr for higher throughput." + holds,
		},
		{
			"one of two equals had a bad round",
			steady(5, figures{"records_mb": {100, 100, 200}}).add(freezeTopic, 0, 0.008, 0.008, 0.9, 0.008, 0.008).add(freezeTopic, 1, 0.2, 0.2, 0.2, 0.2, 0.2).
				add(freezeTopic, 2, 1, 1, 1, 1, 1),
			"For topics, choose one or two for riding out a frozen follower; or isr for higher throughput",
		},
		{
			"a trade that is proven against only one of two",
			steady(3, figures{freezeTopic: {0.01, 0.01, 1}}).add("records_mb", 0, 100, 100, 100).add("records_mb", 1, 90, 130, 210).add("records_mb", 2, 200, 200, 200),
			"For topics, choose one or two for riding out a frozen follower; or isr for higher throughput",
		},
		{
			"one of two measures is wide open", steady(3, figures{"commit_p50": {1, 1}}).add("outage_kill", 0, 1, 1, 1).add("outage_kill", 1, 0.7, 1, 1.4),
			"For the metadata, either one or two will do. To decide the outage after a killed controller between all contenders, measure with --only outages --rounds 20.",
		},
		{"the winner does not sync", steady(6, figures{"outage_kill": {2, 1}, "syncs": {100, 0}}), "For the metadata, choose two for replacing a killed controller sooner. Do not choose two for speed"},
		{
			"the winner reports no syncs", steady(6, figures{"outage_kill": {2, 1}, "syncs": {100}, curve[0].key(): {1, 1}}),
			"For the metadata, choose two for replacing a killed controller sooner. Before you choose two, check",
		},
		{
			"a backlog on a busy machine", behind, "For topics, choose two for lower latency. The latency of one includes a backlog, " +
				"so repeat the run with a lower --rate before you choose by latency. The machine was not idle",
		},
		{"tmpfs", inMemoryRun, "For the metadata, choose two for replacing a killed controller sooner. The data was in memory, so repeat the run on a disk before you rely on this."},
	} {
		if got := strings.Join(recommend(tt.r, judge(tt.r)), " "); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// As a ratio, these outages could differ by any factor. No client would notice either.
func TestOutagesDifferBySeconds(t *testing.T) {
	r := steady(5, nil).add(freezeTopic, 0, 0.008, 0.008, 0.007, 0.009, 0.008).add(freezeTopic, 1, 0.014, 0.004, 0.13, 0.014, 0.008)
	wantAll(t, answerOf(t, r), "0.008 s 0.034 s - +0.026 s (-0.042 to +0.094)", "either one or two will do. This holds")
}

func TestFallbacksAreLeftOut(t *testing.T) {
	for _, tt := range []struct {
		rounds []int
		want   string
	}{
		{[]int{4, 5}, "throughput 100 MB/s 100 MB/s - +0.0 % ("},
		{[]int{4, 0, 1, 2, 3, 5}, "This run has no figure for two contenders"},
	} {
		r := steady(6, figures{"records_mb": {100}}).add("records_mb", 1, 100, 100, 100, 100, 400, 400)
		for _, round := range tt.rounds {
			r.Fallbacks = append(r.Fallbacks, Remark{Measure: "records_mb", Contender: 1, Round: round, Why: "it stalled"})
		}
		got := answerOf(t, r)
		wantAll(t, got, tt.want, "Before you choose two for topics")
		if !strings.HasPrefix(got, "Warning: a topic on two fell back to in-sync replicas, first in round 5: it stalled") {
			t.Errorf("the warning does not come first:\n%s", got)
		}
	}
}

// Three rounds cannot prove this difference, but the recommendation must not call the two equal.
func TestSixteenfoldInThreeRounds(t *testing.T) {
	r := steady(3, example).add("outage_kill", 0, 0.13, 0.24, 0.16).add("outage_kill", 1, 3.9, 1.6, 2.7)
	wantAll(t, answerOf(t, r), "outage after a killed controller 0.177 s 2.73 s - not measured well enough", "For the metadata, this run is too short to choose")
	wantAll(t, printed(t, r.PrintTable), "0.160 s (0.130 to 0.240)", "their range")
}

func TestFiveBackendsHaveNarrowColumns(t *testing.T) {
	r := steadyOf(strings.Fields("a b c d e"), 10, figures{"commit_p50": {4, 2, 1, 8, 16}, "records_mb": {50, 50, 50, 50, 55, 60}})
	wantAll(t, printed(t, r.PrintTable), "choose c for faster commits", "-50 % -75 % +100 % +300 % (-51 to -49) (", "4.00 ms 2.00 ms 1.00 ms 8.00 ms 16.0 ms (4.00 to 4.00)")
}

func TestRowWithoutTheFirstColumnNamesItsBase(t *testing.T) {
	r := steady(6, nil).add("records_mb", 1, 100, 100, 100).add("records_mb", 2, 200, 200, 200)
	wantAll(t, answerOf(t, r), "throughput - 100 MB/s 200 MB/s, better the base of this row +100 % (")
}

func TestResultNamesTheCommit(t *testing.T) {
	r := saved(t, newRun(Config{Version: "(devel)", Commit: "83fe2a7a"}, steady(3, nil).Contenders, nil, Machine{}).result)
	for _, write := range []func(io.Writer) error{r.PrintTable, r.PrintMarkdown, r.PrintHTML} {
		wantAll(t, printed(t, write), "Quorate (devel), commit 83fe2a7a")
	}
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
	for _, m := range Measures {
		if m.Name != "" {
			names = append(names, "the "+m.Name)
		}
	}
	for i, name := range names {
		if slices.Index(names, name) != i {
			t.Errorf("two rows are called %q", name)
		}
	}
}

func TestDistanceInASavedResult(t *testing.T) {
	r := steady(3, example)
	r.Distance = netdelay.Layout{RTT: 2 * time.Millisecond}
	r = saved(t, r)
	wantAll(t, printed(t, r.PrintTable), "Measured with a round trip of 2ms between nodes.", "median, in round trips of 2ms 1.25 1.25")
	wantAll(t, printed(t, r.PrintHTML), "in round trips: 1.50 on one, 1.50 on two, 1.50 on isr")
	wantAll(t, printed(t, func(w io.Writer) error { return PrintDiff(w, steady(3, example), r) }), "the runs had different networks")
}
