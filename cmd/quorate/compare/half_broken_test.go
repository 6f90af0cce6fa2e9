package compare

import (
	"strings"
	"testing"
)

// One trial is an observation: it is shown in every format, but has no interval.
func TestHalfBrokenNodesInEveryFormat(t *testing.T) {
	r := &Result{Format: format, Rounds: 1, Contenders: []Contender{{Label: "one"}, {Label: "two"}}, Samples: []Sample{
		{Measure: "half_cut", Value: 1.5},
		{Measure: "half_cut", Contender: 1, Value: 1.25},
		{Measure: "isr/half_cut", Again: true, Value: 3},
		{Measure: "half_disk", Value: 6},
		{Measure: "isr/half_disk", Again: true, Value: 20, Never: true},
	}, Omissions: []Remark{{Measure: "half_disk", Contender: 1, Why: "it uses io_uring"}}}
	for form, wants := range map[string][]string{
		"table": {
			"1.50 s  ", "never within 20 s", "not measured for two: it uses io_uring",
			tooVague, "isr did not always recover: see the outage with a hanging disk",
		},
		"markdown": {"| " + halfBroken + " | one | two | isr |", "| 1.50 s | 1.25 s | 3.00 s |"},
		"bench":    {"BenchmarkHalfDisk/backend=isr 1 20 s 1 never", "BenchmarkHalfCut/backend=two 1 1.25 s 0 never"},
		"html":     {halfBroken, "<td>never within 20 s<small>"},
	} {
		var out strings.Builder
		err := printComparison(&out, r, form)
		if form == "html" {
			out.Reset()
			err = r.PrintHTML(&out)
		}
		for _, want := range wants {
			if err != nil || !strings.Contains(out.String(), want) {
				t.Errorf("%s lacks %q (%v):\n%s", form, want, err, &out)
			}
		}
	}
}

func TestRepeatedHalfBrokenNodesAreCompared(t *testing.T) {
	r := &Result{Contenders: []Contender{{Label: "one"}, {Label: "two"}}}
	for round := range 7 {
		jitter := float64(round) / 100
		r.Samples = append(r.Samples, Sample{Measure: "half_cut", Round: round, Value: 1 + jitter},
			Sample{Measure: "half_cut", Contender: 1, Round: round, Value: 1.2 + jitter}, Sample{Measure: "isr/half_cut", Again: true, Round: round, Value: 3 + jitter})
	}
	wantAll(t, answerOf(t, r), "3.03 s, worse +0.200 s (+0.169 to +0.231) +2.00 s (", "For topics, either one or two will do.")
}
