package compare

import (
	"strings"
	"testing"
)

func fiveBackends(focused bool) *Result {
	r := &Result{Focused: focused, Rounds: 10}
	for label := range strings.FieldsSeq("a b c d e") {
		r.Contenders = append(r.Contenders, Contender{Label: label, Backend: label, Path: "/" + label, Abilities: &Abilities{}})
	}
	r.Contenders[0].Path, r.Contenders[0].Backend = "", "etcd-raft"
	for key, columns := range map[string][]float64{
		"commit_p50": {1, 2, 4, 8, 16}, "cpu_record": {20, 20, 20, 40, 80, 10}, "records_mb": {50, 50, 50, 50, 55, 60},
	} {
		for c, value := range columns {
			for round := range r.Rounds {
				s := Sample{Round: round, Value: value}
				s.Measure, s.Contender = r.locate(key, c)
				if key == "records_mb" && round == c%3 {
					s.Value *= 9
				}
				r.Samples = append(r.Samples, s)
			}
		}
	}
	return r
}

func TestSummaryOfFiveGoesByFigure(t *testing.T) {
	r := fiveBackends(true)
	got := printed(t, r.PrintTable)
	for _, want := range []string{
		"CPU per record: a (20.0 µs) or b (20.0 µs) or c (20.0 µs), over d (40.0 µs) and e (80.0 µs) metadata commits: a (1.00 ms), over b",
		"and e (16.0 ms) Equal within", "CPU per record: a, b and c Still open", "of 15 pairs; medians from isr (60.0 MB/s) to d (50.0 MB/s)",
		"1.00 ms 2.00 ms 4.00 ms 8.00 ms 16.0 ms a, 2.0 to 16.0 x (1.00 to 1.00)",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the report lacks %q:\n%s", want, got)
		}
	}
}

func TestVerdictOfFiveNamesOnlyTheBest(t *testing.T) {
	r := fiveBackends(false)
	got := strings.Join(verdict(r, judge(r)), "\n")
	if strings.Count(got, "commits a single change faster") != 1 || !strings.Contains(got, "a commits a single change faster than e: 1.00 ms against 16.0 ms.") {
		t.Errorf("want one sentence on commits:\n%s", got)
	}
}

func TestBuiltInBackendWithoutACertificate(t *testing.T) {
	got := printed(t, fiveBackends(true).PrintTable)
	for _, want := range []string{"conformance level 3 (quick), built in no certificate", "carries topics yes yes, not certified", "etcd-raft to level 3", "--certificate DIR"} {
		if !strings.Contains(got, want) {
			t.Errorf("the report lacks %q:\n%s", want, got)
		}
	}
}
