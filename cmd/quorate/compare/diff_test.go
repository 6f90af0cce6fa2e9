package compare

import (
	"io"
	"maps"
	"strings"
	"testing"
)

func TestDiff(t *testing.T) {
	const uncertain, none = "Not certain, but large enough to matter:", "No difference is clear"
	// The intervals widen with the number of comparisons, and this many leave a 16-fold change undecided.
	others := figures{"records_p99": {9, 9, 9}, killTopic: {1, 1, 1}, slowTopic: {1, 1, 1}, "written_record": {3, 3, 3}, "commit_p99": {9, 9}, "commit_rate": {9, 9}}
	maps.Copy(others, example)
	of := func(key string, values ...float64) *Result { return steady(3, others).add(key, 0, values...) }
	leaders, share := scenarios[0].measure(leadersFigure), scenarios[0].measure(shareFigure)
	fellBack := of("cpu_record", 5, 5, 5, 50)
	fellBack.Fallbacks = []Remark{{Measure: "cpu_record", Round: 3}}
	for _, tt := range []struct {
		name          string
		before, after *Result
		want          []string
		not           string
	}{
		{"undecided", of("outage_kill", 0.13, 0.24, 0.16), of("outage_kill", 3.9, 1.6, 2.7), []string{uncertain, "0.160 s 2.70 s " + tooVague}, none},
		{"an outage", of("outage_kill", 0.1, 0.1, 0.1), of("outage_kill", 2.1, 2.1, 2.1), []string{"0.100 s 2.10 s +2.00 s (+", "worse"}, uncertain},
		{"a cost", of("cpu_record", 5, 5, 5), of("cpu_record", 10, 10, 10), []string{"+100 % (+", "worse"}, uncertain},
		{"one round", of("outage_kill", 1), of("outage_kill", 3), []string{uncertain, "1.00 s 3.00 s " + tooVague}, none},
		{"small", of("outage_kill", 1, 1, 1), of("outage_kill", 1.01, 1, 1.02), []string{none}, uncertain},
		{"leader changes", of(leaders, 0, 0, 0), of(leaders, 40, 40, 40), []string{"leader changes 0 40 +40.0 (+", "worse"}, uncertain},
		{"no leader changes", of(leaders, 0, 0, 0), of(leaders, 0, 0, 0), []string{none}, uncertain},
		{"time with commits", of(share, 100, 100, 100), of(share, 20, 20, 20), []string{"100 % 20.0 % -80.0 % (-", "worse"}, uncertain},
		{"syncs", of("syncs", 100, 100, 100), of("syncs", 0, 0, 0), []string{"100 0 -100 (-"}, "better"},
		{"a fallback", of("cpu_record", 5, 5, 5), fellBack, []string{"After: a topic on one fell back", none}, uncertain},
		{"now stuck", tried(t, 4, always(reelected)), tried(t, 4, always(stuck)), []string{" or more), worse"}, none},
		{
			"stuck more often", tried(t, 4, []availability{stuck, reelected}), tried(t, 4, always(stuck)),
			[]string{"never recovered in 2 of 4 trials, then in 4 of 4"},
			"worse",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := printed(t, func(w io.Writer) error { return PrintDiff(w, tt.before, tt.after) })
			wantAll(t, got, tt.want...)
			if strings.Contains(got, tt.not) {
				t.Errorf("%q is in: %s", tt.not, got)
			}
		})
	}
}
