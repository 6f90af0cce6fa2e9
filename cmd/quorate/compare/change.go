package compare

import (
	"fmt"
	"math"
	"slices"

	"github.com/aclements/go-moremath/stats"
)

// change compares a column's figure in a later run with that in an earlier one.
type change struct {
	backend, measure string
	was, is          string // the medians
	text             string // "2.00 times (1.90 to 2.10), worse"

	judged bool // both runs have enough rounds for an interval
	clear  bool // the interval excludes "no change"
	large  bool // the estimate is large enough to matter
}

// sampled holds the samples of one measure and column that enter a comparison.
type sampled struct {
	Measure
	values, logarithms []float64 // "never" is infinity among the values
	nevers             int
}

func (r *Result) sampled(m Measure, column int) sampled {
	s := sampled{Measure: r.limited(m)}
	for _, sample := range r.counted(m.Key, column) {
		if sample.Never {
			sample.Value = math.Inf(1)
			s.nevers++
		}
		s.values = append(s.values, sample.Value)
	}
	for _, logarithm := range r.logarithms(m.Key, column) {
		s.logarithms = append(s.logarithms, logarithm)
	}
	slices.Sort(s.logarithms) // so that their sum does not depend on the order of a map
	return s
}

// changesBetween compares the columns that have the same label. As in a summary, all intervals hold together.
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
			for _, m := range Measures {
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

// changeOf gives a change as a ratio, unless a figure can be zero or neither run always recovered.
func changeOf(was, is sampled, miss float64) change {
	isCount := was.Topic == partial && was.Name == ""
	if isCount || slices.Contains(was.values, 0) || slices.Contains(is.values, 0) {
		if was.nevers+is.nevers > 0 {
			return changeOfNevers(was, is)
		}
		return was.difference(was.values, is.values, miss)
	}
	q := was.unpairedRatio(was.logarithms, is.logarithms, miss).censored(was.nevers > 0, is.nevers > 0)
	if q.isVoid() {
		return changeOfNevers(was, is)
	}
	return change{
		text:   fmt.Sprintf("%s times%s, %s", multiple(q.Value), q.interval(), was.direction(q)),
		judged: q.hasInterval(), clear: q.decided(), large: was.matters(q.Base, q.Value) || was.nevers+is.nevers > 0,
	}
}

// changeOfNevers only counts the trials without a recovery. It is never clear.
func changeOfNevers(was, is sampled) change {
	n, m := len(was.values), len(is.values)
	return change{
		text:   fmt.Sprintf("never recovered in %d of %d trials, then in %d of %d", was.nevers, n, is.nevers, m),
		judged: min(n, m) >= minRounds, large: was.nevers*m != is.nevers*n,
	}
}

// difference gives a change as the difference of two means, with Welch's interval.
func (m Measure) difference(a, b []float64, miss float64) change {
	shift, larger := stats.Mean(b)-stats.Mean(a), max(stats.Mean(a), stats.Mean(b))
	c := change{text: signed(shift), judged: min(len(a), len(b)) >= minRounds}
	if shift == 0 {
		return c
	}
	c.large = math.Abs(shift) >= max(m.least, larger*(1-1/negligible))
	if c.judged {
		deviation := max(leastDeviation*larger, m.least/2) // counts often agree exactly, by chance
		standardError, freedom := welch(a, b, deviation*deviation)
		width := margin(standardError, freedom, miss)
		c.clear = math.Abs(shift) > width
		c.text += fmt.Sprintf(" (%s to %s)", signed(shift-width), signed(shift+width))
	}
	switch {
	case m.Key == "syncs": // fewer are cheaper, but may lose data
	case (shift > 0) == m.Higher:
		c.text += ", better"
	default:
		c.text += ", worse"
	}
	return c
}

func signed(v float64) string {
	if v < 0 {
		return "-" + number(-v)
	}
	return "+" + number(v)
}
