package compare

import (
	"maps"
	"math"
	"slices"

	"github.com/aclements/go-moremath/stats"
)

// negligible is the factor below which a difference is no reason to choose, however certain it is.
const negligible = 1.05

// Finding holds every contender's results for one measure.
type Finding struct {
	Measure
	Estimates []Estimate // by column; Count is 0 if not measured
	Pairs     []Pair     // empty unless the measure is in the summary
}

// Pair compares two columns. Its ratio is B's figure divided by A's.
type Pair struct {
	A, B int
	Ratio
	// Consistent is the smallest factor by which the same column was ahead in every round, or 1 if none was.
	Consistent float64
}

// judge turns a run into findings. A measure is left out if it has neither a value nor a reason for having none.
//
// The pairs share errorRate equally (Bonferroni), so all their intervals hold together. That needs a number of rounds
// that does not depend on the differences; see schedule.go.
func judge(r *Result) (out []Finding) {
	comparisons := 0
	for _, m := range Measures {
		f, known := Finding{Measure: r.limited(m)}, false
		for c := range r.columns(m.Topic) {
			var e Estimate
			if values := r.values(m.Key, c); len(values) > 0 {
				e = estimate(values)
			}
			f.Estimates = append(f.Estimates, e)
			known = known || e.Count > 0 || len(r.about(r.Omissions, m.Key, c)) > 0
		}
		if known {
			f.Pairs = r.pairs(m)
			comparisons += len(f.Pairs)
			out = append(out, f)
		}
	}
	miss := errorRate / float64(comparisons*r.looks())
	for _, f := range out {
		for i := range f.Pairs {
			p := &f.Pairs[i]
			a, b := r.paired(f.Key, p.A, p.B)
			p.Ratio, p.Consistent = f.pairedRatio(a, b, miss), consistentFactor(a, b)
			p.Ratio = p.censored(r.hasNeverBeside(f.Key, p.A, p.B), r.hasNeverBeside(f.Key, p.B, p.A))
		}
	}
	return out
}

// looks returns the number of rounds after which the run could have stopped a measure because of its values. Each was
// another chance of an error, so they share the error rate too. Only the default run of earlier versions did that,
// after each of the rounds 3 to 12.
func (r *Result) looks() int {
	if r.Focused && r.Workload == (Workload{}) {
		return 10
	}
	return 1
}

// pairs lists the columns that the summary compares in a measure, without their ratios.
func (r *Result) pairs(m Measure) (out []Pair) {
	if m.Name == "" || (r.Focused && !m.isHeadline()) {
		return nil
	}
	for a := range r.columns(m.Topic) {
		for b := a + 1; b < r.columns(m.Topic); b++ {
			rounds, _ := r.paired(m.Key, a, b)
			if len(rounds) > 0 && !r.omitsStore(m.Key, a) && !r.omitsStore(m.Key, b) {
				out = append(out, Pair{A: a, B: b})
			}
		}
	}
	return out
}

// paired returns the logarithms of two columns in the rounds in which both have a value.
func (r *Result) paired(measure string, columnA, columnB int) (a, b []float64) {
	ofA, ofB := r.logarithms(measure, columnA), r.logarithms(measure, columnB)
	for _, round := range slices.Sorted(maps.Keys(ofA)) {
		if y, ok := ofB[round]; ok {
			a, b = append(a, ofA[round]), append(b, y)
		}
	}
	return a, b
}

// hasNeverBeside reports whether a column did not recover in one of the rounds that it shares with another.
func (r *Result) hasNeverBeside(measure string, column, other int) bool {
	ofOther := r.logarithms(measure, other)
	return slices.ContainsFunc(r.counted(measure, column), func(s Sample) bool {
		_, shared := ofOther[s.Round]
		return s.Never && shared
	})
}

// counted returns the samples that enter a comparison. One that was taken after a fallback shows the speed of in-sync
// replicas, and not that of the backend.
func (r *Result) counted(measure string, column int) []Sample {
	fallbacks := r.about(r.Fallbacks, measure, column)
	return slices.DeleteFunc(r.samples(measure, column), func(s Sample) bool {
		return slices.ContainsFunc(fallbacks, func(m Remark) bool { return m.Round == s.Round })
	})
}

// logarithms returns a column's logarithm of a measure in each round. "Never" counts as the time that the run waited,
// and zero is left out. Earlier versions measured the first backend twice in a round; those samples are averaged.
func (r *Result) logarithms(measure string, column int) map[int]float64 {
	all := map[int][]float64{}
	for _, s := range r.counted(measure, column) {
		if s.Value > 0 {
			all[s.Round] = append(all[s.Round], math.Log(s.Value))
		}
	}
	means := map[int]float64{}
	for round, values := range all {
		means[round] = stats.Mean(values)
	}
	return means
}

func consistentFactor(a, b []float64) float64 {
	lowest, highest := math.Inf(1), math.Inf(-1)
	for i := range a {
		lowest, highest = min(lowest, b[i]-a[i]), max(highest, b[i]-a[i])
	}
	return math.Exp(max(0, lowest, -highest))
}

// leans reports whether a pair is undecided although one column was twice as good in every round. That is an
// observation and not a test, but it shows where more rounds would pay.
func (p Pair) leans() bool {
	return p.hasInterval() && !p.isVoid() && !p.decided() && p.Consistent >= 2
}

// favours reports whether a ratio is in favour of its dividend.
func (m Measure) favours(q Ratio) bool { return (q.Value > 1) == m.Higher }

// matters reports whether a multiple of base is far enough from it to be a reason to choose.
func (m Measure) matters(base, multiple float64) bool {
	return max(multiple, 1/multiple) >= negligible && base*math.Abs(multiple-1) >= m.least
}

// beats reports whether one column is clearly better than another, by enough to matter.
func (f Finding) beats(winner, loser int) bool {
	p, ok := f.ahead(winner, loser)
	return ok && p.decided()
}

// leads is like beats, but also accepts a pair that leans.
func (f Finding) leads(winner, loser int) bool {
	p, ok := f.ahead(winner, loser)
	return ok && (p.decided() || p.leans())
}

// ahead returns the pair of two columns, if its ratio favours the first by enough to matter.
func (f Finding) ahead(winner, loser int) (Pair, bool) {
	for _, p := range f.Pairs {
		better, worse := p.A, p.B
		if f.favours(p.Ratio) {
			better, worse = p.B, p.A
		}
		if better == winner && worse == loser {
			return p, f.matters(p.Base, p.Value)
		}
	}
	return Pair{}, false
}
