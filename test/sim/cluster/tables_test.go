package cluster

import "testing"

func TestConsecutiveRoundsHaveEveryCase(t *testing.T) {
	alike := 0 // the ordeals that strike all nodes have no features
	for _, o := range ordeals {
		if o.common() {
			alike++
		}
	}
	for _, series := range []struct {
		name               string
		size, rounds, want int
		describe           func(number uint64) string
	}{
		{"situations", Situations(), SituationRounds(), len(situations) * len(illnesses), func(number uint64) string {
			return situationOf(number).String()
		}},
		{"ordeals", Ordeals(), OrdealRounds(), (len(ordeals)-alike)*len(features) + alike, func(number uint64) string {
			o := ordealOf(number)
			o.lasts = 0
			return o.String()
		}},
	} {
		for _, skipped := range []int{1, 2, 987654321} {
			cases := map[string]bool{}
			for i := range series.size * series.rounds {
				cases[series.describe(uint64(1+skipped*series.size+i))] = true
			}
			if len(cases) != series.want {
				t.Errorf("after %d rounds, a table of %s has %d different cases, want %d", skipped, series.name, len(cases), series.want)
			}
		}
	}
}
