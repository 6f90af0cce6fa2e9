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
	Pairs     []Pair     // empty unless the measure is compared
}

// Pair compares two columns. Its difference is B's figure minus A's.
type Pair struct {
	A, B int
	Difference
	// twofold reports whether the same column had at least twice the other's value in every round.
	twofold bool
}

// judge turns a run into findings. A measure is left out if it has neither a value nor a reason for having none.
//
// The pairs share errorRate equally (Bonferroni), so all their intervals hold together. That needs a number of rounds
// that does not depend on the differences; see schedule.go.
func judge(r *Result) (out []Finding) {
	comparisons := 0
	for _, m := range r.measures() {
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
			f.Pairs[i] = r.pair(f.Measure, f.Pairs[i].A, f.Pairs[i].B, miss)
		}
	}
	return out
}

// pair compares two columns that have a round in common. miss is the chance that the interval may miss the truth.
func (r *Result) pair(m Measure, columnA, columnB int, miss float64) Pair {
	a, b := r.paired(m, columnA, columnB)
	d := m.pairedDifference(a, b, miss).censored(r.hasNeverBeside(m, columnA, columnB), r.hasNeverBeside(m, columnB, columnA))
	return Pair{A: columnA, B: columnB, Difference: d, twofold: m.alwaysTwice(a, b) || m.alwaysTwice(b, a)}
}

// looks returns the number of rounds after which the run could have stopped a measure because of its values. Each was
// another chance of an error, so they share the error rate too. Only the default run of earlier versions did that,
// after each of the rounds 3 to 12.
func (r *Result) looks() int {
	if r.Focused && r.Workload.isZero() {
		return 10
	}
	return 1
}

// compares reports whether the run's columns are compared in a measure.
func (r *Result) compares(m Measure) bool { return m.Name != "" && (!r.Focused || m.isHeadline()) }

// pairs lists the columns that are compared in a measure, without their differences.
func (r *Result) pairs(m Measure) (out []Pair) {
	if !r.compares(m) {
		return nil
	}
	for a := range r.columns(m.Topic) {
		for b := a + 1; b < r.columns(m.Topic); b++ {
			rounds, _ := r.paired(m, a, b)
			if len(rounds) > 0 && !r.omitsStore(m.Key, a) && !r.omitsStore(m.Key, b) {
				out = append(out, Pair{A: a, B: b})
			}
		}
	}
	return out
}

// paired returns the scaled values of two columns in the rounds in which both have a value.
func (r *Result) paired(m Measure, columnA, columnB int) (a, b []float64) {
	ofA, ofB := r.byRound(m, columnA), r.byRound(m, columnB)
	for _, round := range slices.Sorted(maps.Keys(ofA)) {
		if y, ok := ofB[round]; ok {
			a, b = append(a, ofA[round]), append(b, y)
		}
	}
	return a, b
}

// hasNeverBeside reports whether a column did not recover in one of the rounds that it shares with another.
func (r *Result) hasNeverBeside(m Measure, column, other int) bool {
	ofOther := r.byRound(m, other)
	return slices.ContainsFunc(r.counted(m.Key, column), func(s Sample) bool {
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

// byRound returns a column's scaled value of a measure in each round. "Never" counts as the time that the run waited, and
// a zero that has no logarithm is left out. Earlier versions measured the first backend twice in a round; those samples
// are averaged.
func (r *Result) byRound(m Measure, column int) map[int]float64 {
	all := map[int][]float64{}
	for _, s := range r.counted(m.Key, column) {
		if m.absolute || s.Value > 0 {
			all[s.Round] = append(all[s.Round], m.scaled(s.Value))
		}
	}
	means := map[int]float64{}
	for round, values := range all {
		means[round] = stats.Mean(values)
	}
	return means
}

// scaledValues returns the values of byRound. They are sorted, so that their sum does not depend on the order of a map.
func (r *Result) scaledValues(m Measure, column int) []float64 {
	return slices.Sorted(maps.Values(r.byRound(m, column)))
}

// alwaysTwice reports whether each of the scaled values in a stands for at least twice its counterpart in b.
func (m Measure) alwaysTwice(a, b []float64) bool {
	for i := range a {
		if m.unscaled(a[i]) < 2*m.unscaled(b[i]) {
			return false
		}
	}
	return true
}

// leans reports whether a pair is undecided although one column was twice as good in every round. That is an
// observation and not a test, but it shows where more rounds would pay.
func (p Pair) leans() bool { return p.hasInterval() && !p.isVoid() && !p.decided() && p.twofold }

// favours reports whether a difference is in favour of its second series.
func (m Measure) favours(d Difference) bool { return (d.Value > 0) == m.Higher }

// matters reports whether a difference is large enough to be a reason to choose, if it is true.
func (m Measure) matters(d Difference) bool {
	size := math.Abs(d.Value)
	if m.absolute {
		return size > 0 && size >= max(m.least, d.larger()*(1-1/negligible))
	}
	return size >= math.Log(negligible)
}

// isVague reports whether a difference is of no use: its interval includes 0, and also allows a twofold difference. An
// interval of less than half a second is of use however short the outages are.
func (m Measure) isVague(d Difference) bool {
	const shortOutage = 0.5
	limit := math.Ln2
	if m.absolute {
		limit = max(shortOutage, m.least, d.larger())
	}
	return !d.decided() && d.bound() > limit
}

// pairOf returns the pair of two columns, in either order.
func (f Finding) pairOf(one, other int) (Pair, bool) {
	at := slices.IndexFunc(f.Pairs, func(p Pair) bool { return p.A == min(one, other) && p.B == max(one, other) })
	if at < 0 {
		return Pair{}, false
	}
	return f.Pairs[at], true
}

// isAhead reports whether one column has a better mean than another, by enough to matter.
func (f Finding) isAhead(winner, loser int) bool {
	p, ok := f.pairOf(winner, loser)
	return ok && f.favours(p.Difference) == (winner == p.B) && f.matters(p.Difference)
}

// beats reports whether one column is clearly better than another, by enough to matter.
func (f Finding) beats(winner, loser int) bool {
	p, _ := f.pairOf(winner, loser)
	return f.isAhead(winner, loser) && p.decided()
}

// leads is like beats, but also accepts a pair that leans, and a winner that is level with a column that beats the loser.
// Otherwise one unlucky round would decide which of two equals is recommended.
func (f Finding) leads(winner, loser int) bool {
	if !f.isAhead(winner, loser) {
		return false
	}
	if p, _ := f.pairOf(winner, loser); p.decided() || p.leans() {
		return true
	}
	for other := range f.Estimates {
		_, compared := f.pairOf(winner, other)
		if compared && f.beats(other, loser) && !f.isAhead(other, winner) {
			return true
		}
	}
	return false
}
