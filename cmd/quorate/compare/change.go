package compare

import (
	"fmt"
	"math"
	"slices"
)

// change compares a column's figure in a later run with that in an earlier one.
type change struct {
	backend, measure string
	was, is          string // the medians
	text             string // "+100 % (+90 to +110), worse"

	judged bool // both runs have enough rounds for an interval
	clear  bool // the interval excludes "no change"
	large  bool // the estimate is large enough to matter
}

// sampled holds the samples of one measure and column that enter a comparison.
type sampled struct {
	Measure
	result *Result
	column int
	values []float64 // "never" is infinity
	nevers int
}

func (r *Result) sampled(m Measure, column int) sampled {
	s := sampled{Measure: r.limited(m), result: r, column: column}
	for _, sample := range r.counted(m.Key, column) {
		if sample.Never {
			sample.Value = math.Inf(1)
			s.nevers++
		}
		s.values = append(s.values, sample.Value)
	}
	return s
}

// changesBetween compares the columns that have the same label. As within one run, all intervals hold together.
func changesBetween(before, after *Result) (changes []change) {
	type comparison struct {
		backend string
		was, is sampled
	}
	var all []comparison
	for old := range before.columns(records) {
		for now := range after.columns(records) {
			if before.label(old) != after.label(now) {
				continue
			}
			for _, m := range before.measures() {
				if was, is := before.sampled(m, old), after.sampled(m, now); len(was.values) > 0 && len(is.values) > 0 {
					all = append(all, comparison{before.label(old), was, is})
				}
			}
		}
	}
	miss := errorRate / float64(len(all)*before.looks()*after.looks())
	for _, one := range all {
		c := changeOf(one.was, one.is, miss)
		c.backend, c.measure = one.backend, one.was.Label
		c.was, c.is = one.was.value(median(one.was.values)), one.is.value(median(one.is.values))
		changes = append(changes, c)
	}
	return changes
}

// changeOf gives a change as a difference, unless neither run always recovered.
func changeOf(was, is sampled, miss float64) change {
	m := was.Measure
	m.absolute = m.absolute || slices.Contains(was.values, 0) || slices.Contains(is.values, 0) // zero has no logarithm
	d := m.unpairedDifference(was.result.scaledValues(m, was.column), is.result.scaledValues(m, is.column), miss)
	d = d.censored(was.nevers > 0, is.nevers > 0)
	if d.isVoid() {
		return changeOfNevers(was, is)
	}
	c := change{text: tooVague, judged: d.hasInterval(), clear: d.decided(), large: m.matters(d) || was.nevers+is.nevers > 0}
	if m.isVague(d) {
		return c
	}
	c.text = m.shift(d.Value) + " " + m.interval(d)
	if m.Key != "syncs" { // fewer are cheaper, but may lose data
		c.text += ", " + m.direction(d)
	}
	return c
}

// changeOfNevers only counts the trials without a recovery. It is never clear.
func changeOfNevers(was, is sampled) change {
	n, m := len(was.values), len(is.values)
	return change{
		text:   fmt.Sprintf("never recovered in %d of %d trials, then in %d of %d", was.nevers, n, is.nevers, m),
		judged: min(n, m) >= minRounds, large: was.nevers*m != is.nevers*n,
	}
}
