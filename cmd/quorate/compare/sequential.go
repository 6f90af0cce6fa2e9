package compare

import (
	"math"
	"slices"

	"github.com/aclements/go-moremath/stats"
)

// A focused run looks at its values after every round, and stops measuring what is decided. Each look is another chance
// of an error, so the looks are fixed in advance and share the error rate (Bonferroni). The rate then holds whenever
// and for whatever reason the run stops.
//
// The tests are t-tests on logarithms. A test on ranks would assume less, but it ignores the size of a difference, and
// so needs as many rounds for a factor of 100 as for one of 1.1.
const (
	firstLook = 3 // rounds
	lastLook  = 12
	looks     = lastLook - firstLook + 1

	// margin is the share by which two figures may differ and be equal. A few minutes cannot show a much smaller one.
	margin = 0.2
	// outageMargin, in seconds, is allowed on top of it. Clients retry in steps of that size, so a ratio of shorter
	// outages means nothing.
	outageMargin = 0.05
)

// scaled returns a value on the scale on which the margins are a difference of log(1+margin).
func (m Measure) scaled(value float64) float64 {
	if m.isOutage() {
		value += outageMargin / margin
	}
	return math.Log(value)
}

// decideSequentially gives each pair the outcome of its latest look that had one.
func (f *Finding) decideSequentially(r *Result) {
	edge := math.Log1p(margin)
	for i := range f.Pairs {
		p := &f.Pairs[i]
		a, b := r.paired(f.Measure, *p)
		p.P = 1
		for n := firstLook; n <= min(len(a), lastLook); n++ {
			s := shiftOf(a[:n], b[:n])
			size := math.Abs(s.mean)
			if differs := 2 * s.chance(size) * looks * float64(r.comparisons()); size > edge && differs <= significant {
				p.P, p.Winner, p.Equal = differs, p.A, false
				if (s.mean > 0) == f.Higher {
					p.Winner = p.B
				}
			} else if size < edge && s.chance(edge-size)*looks <= significant { // the harder of two one-sided tests
				p.P, p.Winner, p.Equal = 1, -1, true
			}
		}
	}
}

// comparisons returns the number of pairs that the summary can have. It does not depend on what was measured, so that
// no decision changes the bar for another.
func (r *Result) comparisons() (pairs int) {
	for _, m := range Measures {
		if n := r.columns(m.Topic); m.isHeadline() {
			pairs += n * (n - 1) / 2
		}
	}
	return pairs
}

// paired returns the scaled values of the rounds in which both columns have one.
func (r *Result) paired(m Measure, p Pair) (a, b []float64) {
	for round := range min(r.Rounds, lastLook) {
		in := func(s Sample) bool { return s.Round == round }
		x, y := r.values(m.Key, p.A, in), r.values(m.Key, p.B, in)
		if len(x) > 0 && len(y) > 0 && (m.isOutage() || x[0] > 0 && y[0] > 0) {
			a, b = append(a, m.scaled(x[0])), append(b, m.scaled(y[0]))
		}
	}
	return a, b
}

// shift is the mean difference between two columns, with two estimates of its error. Pairing the values of a round
// removes the machine's drift; Welch's test has up to twice the degrees of freedom.
type shift struct {
	mean          float64
	paired, welch spread
}

type spread struct{ standardError, freedom float64 }

func shiftOf(a, b []float64) shift {
	const leastVariance = 1e-6 // equal values show the resolution of a measurement, not that it is exact
	variance := func(values []float64) float64 { return max(leastVariance, stats.Variance(values)) }
	differences := slices.Clone(b)
	for i := range differences {
		differences[i] -= a[i]
	}
	n, x, y := float64(len(a)), variance(a), variance(b)
	return shift{
		mean:   stats.Mean(differences),
		paired: spread{math.Sqrt(variance(differences) / n), n - 1},
		welch:  spread{math.Sqrt((x + y) / n), (n - 1) * (x + y) * (x + y) / (x*x + y*y)},
	}
}

// chance returns the p-value of the mean being off by this much in one direction. It is doubled, because it is that of
// the sharper of two tests.
func (s shift) chance(off float64) float64 {
	tail := func(e spread) float64 { return stats.TDist{V: e.freedom}.CDF(-off / e.standardError) }
	return 2 * min(tail(s.paired), tail(s.welch))
}
