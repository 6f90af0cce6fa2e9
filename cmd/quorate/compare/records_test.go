package compare

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/consensus/consensustest/conformance"
)

// withRecords returns a run in which the second backend waits ten times less for a frozen follower than the other
// columns, fell back once, and in which syncs could not be delayed.
func withRecords() *Result {
	r := simulated(7, 8, func(measure string) float64 {
		if measure == "records_freeze" || measure == "commit_p50" {
			return 0.1
		}
		return 1
	})
	r.Samples = slices.DeleteFunc(r.Samples, func(s Sample) bool { return strings.HasSuffix(s.Measure, "records_slow") })
	for _, v := range turnsOf(r.Contenders, 0) {
		r.Omissions = append(r.Omissions, v.remark("records_slow", "no seccomp"))
	}
	r.Fallbacks = []Remark{visit{contender: 1, round: 2}.remark("records_mb", "broker 3 is behind")}
	r.Contenders[0].Abilities = &Abilities{Capabilities: []string{"learners", "multi-group"}, Level: 3, Quick: true, Topics: conformance.TopicsVerdict{Answer: conformance.TopicsYes}}
	r.Contenders[1].Abilities = &Abilities{Capabilities: []string{"multi-group"}}
	return r
}

// printed returns an output with single blanks between its words.
func printed(t *testing.T, write func(io.Writer) error) string {
	t.Helper()
	var out strings.Builder
	if err := write(&out); err != nil {
		t.Fatal(err)
	}
	return strings.Join(strings.Fields(out.String()), " ")
}

func TestRecordsInEveryFormat(t *testing.T) {
	r := withRecords()
	everywhere := []string{
		"For topics, choose two for riding out a frozen follower", "two fell back in 1 round",
		"For the metadata, choose two for faster commits",
		"a topic on two fell back to in-sync replicas, first in round 3: broker 3 is behind", "not measured for one, two, isr: no seccomp",
	}
	for name, tt := range map[string]struct {
		write func(io.Writer) error
		want  []string
	}{
		"table": {r.PrintTable, append(everywhere, "Which one for my records? one two isr remarks", "What does it cost? one two remarks",
			"conformance level 3 (quick) no certificate carries topics yes yes, not certified", "learners yes no multi-group yes yes")},
		"markdown": {r.PrintMarkdown, append(everywhere, "| one | two | isr | remarks | |---|---|---|---|---| ", "| learners | yes | no |")},
		"html":     {r.PrintHTML, append(everywhere, `class="key s6">isr`, `id="waits"`, "<td>3 (quick)</td>")},
		"bench":    {r.PrintBenchmarks, []string{"BenchmarkRecordsMb/backend=isr 1 ", "BenchmarkRecordsMb/backend=one 1 "}},
	} {
		got := printed(t, tt.write)
		for _, want := range tt.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s lacks %q", name, want)
			}
		}
	}
}

func TestDiffOfInSyncReplicas(t *testing.T) {
	after := withRecords()
	for i, s := range after.Samples {
		if s.Measure == "isr/records_mb" {
			after.Samples[i].Value *= 10
		}
	}
	got := printed(t, func(w io.Writer) error { return PrintDiff(w, withRecords(), after) })
	if !strings.Contains(got, "change isr throughput ") || strings.Count(got, "better") != 1 {
		t.Errorf("want only the throughput of isr, got %s", got)
	}
}

func TestBackendWithoutTopics(t *testing.T) {
	able, unable := Contender{Abilities: &Abilities{}}, Contender{Label: "two", Abilities: &Abilities{NoTopics: "it has one group"}}
	for _, tt := range []struct {
		name       string
		contenders []Contender
		want       []bool // isr, and each contender
	}{
		{"both carry topics", []Contender{able, able}, []bool{true, true, true}},
		{"the first does not", []Contender{unable, able}, []bool{true, false, true}},
		{"neither does", []Contender{unable, unable}, []bool{false, false, false}},
	} {
		for i, v := range turnsOf(tt.contenders, 0) {
			if got := hasRecords(tt.contenders, v); got != tt.want[i] {
				t.Errorf("%s: turn %+v measures records: %t", tt.name, v, got)
			}
		}
	}
	r := &Result{Contenders: []Contender{able, unable}}
	if got := printed(t, r.PrintTable); !strings.Contains(got, "Note: two has no figures for records: it has one group") {
		t.Errorf("no sentence in %s", got)
	}
}
