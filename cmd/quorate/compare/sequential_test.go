package compare

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/quorate/quorate/test/slow"
)

// outcomes counts the runs in which two backends were found to differ or to be equal after any round. The second one is
// slower by a factor. Noise is that of a turn and drift that of a round, both on the scale of logarithms.
func outcomes(runs, rounds int, factor, drift float64, noise func(*rand.Rand) float64) (won, equal int) {
	random := rand.New(rand.NewPCG(1, 2))
	for range runs {
		r := &Result{Contenders: make([]Contender, 2)}
		f := Finding{Measure: Measure{Key: "commit_p50"}, Pairs: []Pair{{B: 1, Winner: -1}}}
		for r.Rounds < rounds && f.Pairs[0].open() {
			shared := drift * random.NormFloat64()
			for c, value := range []float64{1, factor} {
				r.Samples = append(r.Samples, Sample{Measure: f.Key, Contender: c, Round: r.Rounds, Value: value * math.Exp(shared+noise(random))})
			}
			r.Rounds++
			f.decideSequentially(r)
		}
		if p := f.Pairs[0]; p.Equal {
			equal++
		} else if p.Winner == 0 || p.Winner == 1 && factor == 1 {
			won++
		}
	}
	return won, equal
}

func normal(deviation float64) func(*rand.Rand) float64 {
	return func(r *rand.Rand) float64 { return deviation * r.NormFloat64() }
}

func TestErrorRatesHoldUnderRepeatedLooks(t *testing.T) {
	slow.Test(t)
	const runs = 1000
	allowed := int(math.Ceil(runs * significant / float64((&Result{Contenders: make([]Contender, 2)}).comparisons())))
	for name, noise := range map[string]func(*rand.Rand) float64{
		"quiet": normal(0.05), "noisy": normal(0.5), "stalls": func(r *rand.Rand) float64 { return 0.2 * math.Pow(r.ExpFloat64(), 2) },
	} {
		if won, _ := outcomes(runs, lastLook, 1, 0.1, noise); won > allowed {
			t.Errorf("%s: a backend beat itself in %d of %d runs, want at most %d", name, won, runs, allowed)
		}
		if _, equal := outcomes(runs, lastLook, 1+margin, 0.1, noise); equal > runs*significant {
			t.Errorf("%s: backends that differ by the whole margin were equal in %d of %d runs", name, equal, runs)
		}
	}
}

func TestClearCasesAreDecidedEarly(t *testing.T) {
	const runs = 200
	for _, tt := range []struct {
		name                 string
		rounds               int
		factor, drift, noise float64
	}{
		{"a frozen follower", 4, 6, 0, 0.05},
		{"twice the CPU and more", 7, 2.5, 0.12, 0.12},
		{"a smaller gap", lastLook, 1.6, 0.12, 0.12},
		{"a machine that drifts", 7, 2, 1, 0.05},
		{"no difference", 8, 1, 0.1, 0.04},
	} {
		decided, equal := outcomes(runs, tt.rounds, tt.factor, tt.drift, normal(tt.noise))
		if tt.factor == 1 {
			decided = equal
		}
		if decided < runs*98/100 {
			t.Errorf("%s: %d of %d runs were decided within %d rounds", tt.name, decided, runs, tt.rounds)
		}
	}
}
