package compare

import (
	"io"
	"strings"
	"testing"
	"time"
)

var (
	undisturbed = availability{longest: 60 * time.Millisecond, share: 1}
	reelected   = availability{longest: time.Second, share: 0.8, leaders: 1}
	stuck       = availability{longest: cutFor, stuck: true}
)

// tried returns a run of the constrained election, as it is read back from JSON. Each contender's trials repeat its
// list of outcomes.
func tried(t *testing.T, rounds int, outcomes ...[]availability) *Result {
	t.Helper()
	r := &Result{Rounds: rounds}
	for c, list := range outcomes {
		r.Contenders = append(r.Contenders, Contender{Label: []string{"one", "two", "three"}[c]})
		for round := range rounds {
			done := trial{scenario: scenarios[1], visit: visit{contender: c, round: round}, availability: list[round%len(list)], recovered: true, recovery: pace}
			r.Samples = append(r.Samples, done.samples()...)
		}
	}
	return saved(t, r)
}

func always(a availability) []availability { return []availability{a} }

func TestAnswerOfPartialFailures(t *testing.T) {
	barelySlower := undisturbed
	barelySlower.longest *= 3
	unhealed := tried(t, 7, always(undisturbed), always(undisturbed))
	last := &unhealed.Samples[len(unhealed.Samples)-1]
	last.Value, last.Never = 10, true
	for _, tt := range []struct {
		name string
		r    *Result
		want []string
	}{
		{"equal", tried(t, 7, always(reelected), always(reelected)), []string{"+0.000 s (-0.028 to +0.028)", "either one or two will do"}},
		{"too short to matter", tried(t, 7, always(undisturbed), always(barelySlower)), []string{"0.060 s 0.180 s +0.120 s (", "either one or two will do"}},
		{"an election", tried(t, 7, always(reelected), always(undisturbed)), []string{
			"1.00 s 0.060 s, better -0.940 s (", "choose two for committing sooner in a constrained election",
		}},
		{"two are stuck", tried(t, 7, always(stuck), always(stuck), always(reelected)), []string{
			"never within 5 s never within 5 s 1.00 s, better -4.00 s (-3.93 or less)", "choose three for", "one and two did not always recover",
		}},
		{"a single round", tried(t, 1, always(stuck), always(reelected)), []string{"never within 5 s 1.00 s " + tooVague, "too short to choose"}},
		{"the second is stuck", tried(t, 7, always(reelected), always(stuck)), []string{"1.00 s never within 5 s, worse +4.00 s (+3.94 or more)"}},
		{"once not healed", unhealed, []string{
			"0.050 s never in 1 of 7 trials " + tooVague, "(two did not always recover: see the recovery time after a constrained election).",
		}},
	} {
		t.Run(tt.name, func(t *testing.T) { wantAll(t, answerOf(t, tt.r), tt.want...) })
	}
}

func TestNeverInEveryFormat(t *testing.T) {
	r := tried(t, 8, always(stuck), []availability{stuck, reelected, reelected}, always(undisturbed))
	everywhere := []string{"one and two did not always recover", "two: never in 3 of 8 trials", "on the backends alone"}
	for name, tt := range map[string]struct {
		write func(io.Writer) error
		want  []string
	}{
		"table":    {r.PrintTable, append(everywhere, "longest wait for a commit never within 5 s 1.00 s (1.00 to never) 0.060 s", "time with commits 0 % (0 to 0)")},
		"markdown": {r.PrintMarkdown, append(everywhere, "| never within 5 s | 1.00 s (1.00 to never) |")},
		"html":     {r.PrintHTML, append(everywhere, "<td>never within 5 s<", "<small>1.00 to never</small>", `"value":5,"never":true`)},
		"bench":    {r.PrintBenchmarks, []string{"ConstrainedWait/backend=one 1 5 s 1 never", "ConstrainedWait/backend=two 1 1 s 0 never", "Share/backend=two 1 80 percent"}},
		"diff": {func(w io.Writer) error { return PrintDiff(w, r, tried(t, 8, always(reelected))) }, []string{
			"one constrained election: longest wait for a commit never within 5 s 1.00 s -4.00 s (",
		}},
		"diff of equals": {func(w io.Writer) error { return PrintDiff(w, r, r) }, []string{"No difference is clear"}},
	} {
		got := printed(t, tt.write)
		for _, want := range tt.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s lacks %q", name, want)
			}
		}
		if strings.Contains(got, "Inf") || strings.Contains(got, "NaN") || strings.Contains(got, "ZgotmplZ") {
			t.Errorf("%s shows a value that is no number: %s", name, got)
		}
	}
}
