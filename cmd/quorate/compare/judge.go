package compare

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
)

// significant is the largest corrected p-value at which a difference counts as real.
const significant = 0.05

// negligible is the ratio below which no difference is reported, however certain it is.
const negligible = 1.05

// Finding holds every contender's results for one measure.
type Finding struct {
	Measure
	Estimates []Estimate // by column; Count is 0 if not measured
	// Noise is the ratio, at least 1, between two halves of the same thing.
	Noise float64
	Pairs []Pair
}

// Pair compares two columns.
type Pair struct {
	A, B  int     // columns
	Ratio float64 // B's median divided by A's
	P     float64 // corrected for the number of comparisons
	// Winner is the better column, or -1 if the difference is within the noise.
	Winner int
	// Equal reports that the difference is known to be within the margin. Only a focused run tests that.
	Equal bool
}

// open reports whether the pair has no outcome.
func (p Pair) open() bool { return p.Winner < 0 && !p.Equal }

// loser returns the other column of a pair that has a winner.
func (p Pair) loser() int { return p.A + p.B - p.Winner }

// judge turns a run into findings. A measure is left out if it has neither a value nor a reason for having none.
func judge(r *Result) []Finding {
	var out []Finding
	for _, m := range Measures {
		f, known := Finding{Measure: r.limited(m), Noise: r.noise(m)}, false
		for c := range r.columns(m.Topic) {
			var e Estimate
			if values := r.values(m.Key, c, both); len(values) > 0 {
				e = estimate(values)
			}
			f.Estimates = append(f.Estimates, e)
			known = known || e.Count > 0 || len(r.about(r.Omissions, m.Key, c)) > 0
		}
		if known {
			f.pair()
			f.Pairs = slices.DeleteFunc(f.Pairs, func(p Pair) bool { return r.omitsStore(m.Key, p.A) || r.omitsStore(m.Key, p.B) })
			out = append(out, f)
		}
	}
	if r.Focused {
		for i := range out {
			out[i].decideSequentially(r)
		}
		return out
	}
	for _, family := range families(out) {
		var p []float64
		for _, f := range family {
			for _, pair := range f.Pairs {
				p = append(p, differ(r.values(f.Key, pair.A, both), r.values(f.Key, pair.B, both)))
			}
		}
		p = holm(p)
		for _, f := range family {
			for i := range f.Pairs {
				f.Pairs[i].P, p = p[0], p[1:]
				f.decide(&f.Pairs[i])
				if w := &f.Pairs[i].Winner; *w >= 0 && r.hollow(f.Key, *w) {
					*w = -1
				}
			}
		}
	}
	return out
}

// families splits findings into those about records, partial network failures, half-broken nodes, and the rest of metadata. The
// questions are independent, so each is corrected only for its own number of comparisons.
func families(findings []Finding) [4][]*Finding {
	var ofRecords, ofPartial, ofHalfBroken, ofMetadata []*Finding
	for i := range findings {
		switch f := &findings[i]; f.Topic {
		case records:
			ofRecords = append(ofRecords, f)
		case partial:
			ofPartial = append(ofPartial, f)
		case halfBroken:
			ofHalfBroken = append(ofHalfBroken, f)
		default:
			ofMetadata = append(ofMetadata, f)
		}
	}
	return [4][]*Finding{ofRecords, ofPartial, ofHalfBroken, ofMetadata}
}

// pair lists the pairs of columns that both have enough values.
func (f *Finding) pair() {
	for a, x := range f.Estimates {
		for b := a + 1; b < len(f.Estimates); b++ {
			if y := f.Estimates[b]; f.comparable(x.Count, y.Count) {
				f.Pairs = append(f.Pairs, Pair{A: a, B: b, Winner: -1, Ratio: y.Median / x.Median})
			}
		}
	}
}

// comparable reports whether two sets of values of the measure are put to a test. A single trial on a half-broken node is
// only shown, because the quick run has no more however many rounds it takes.
func (m Measure) comparable(a, b int) bool {
	return min(a, b) > 1 || min(a, b) == 1 && m.Topic != halfBroken
}

// decide names the winner of a pair if there is one.
func (f *Finding) decide(p *Pair) {
	a, b := f.Estimates[p.A].Median, f.Estimates[p.B].Median
	if p.P > significant || !f.apart(a, b, f.Noise) {
		return
	}
	p.Winner = p.A
	if (b > a) == f.Higher {
		p.Winner = p.B
	}
}

// apart reports whether two medians differ by more than the noise.
func (m Measure) apart(a, b, noise float64) bool {
	if m.least > 0 {
		return a != b && math.Abs(a-b) >= m.least
	}
	return ratio(a, b) > noise
}

// broken reports whether a contender has violated a guarantee.
func (r *Result) broken(contender int) bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Contender == contender })
}

// violations names each contender that violated a guarantee.
func (r *Result) violations() (out []string) {
	for c, name := range r.Contenders {
		if !r.broken(c) {
			continue
		}
		for _, f := range r.Faults {
			if f.Contender == c {
				out = append(out, fmt.Sprintf("%s cannot be trusted: %s (round %d, %s). Its figures do not count.", name.Label, f.What, f.Round+1, f.During))
				break
			}
		}
	}
	return out
}

// decidable reports whether every pair of columns has enough samples for some difference to be significant.
func decidable(findings []Finding) bool {
	compared := false
	for _, family := range families(findings) {
		best, comparisons := map[[2]int]float64{}, 0
		for _, f := range family {
			for _, p := range f.Pairs {
				comparisons++
				pair := [2]int{p.A, p.B}
				best[pair] = min(cmp.Or(best[pair], 1), smallestP(f.Estimates[p.A].Count, f.Estimates[p.B].Count))
			}
		}
		if comparisons > 0 && slices.Max(slices.Collect(maps.Values(best)))*float64(comparisons) > significant {
			return false
		}
		compared = compared || comparisons > 0
	}
	return compared
}

const tooFewRounds = "Too few rounds to decide every comparison: measure with --rounds 10."

// verdict summarizes a run in sentences, most important first. A focused run leaves its differences to summary.
func verdict(r *Result, findings []Finding) []string {
	out, subject := append(r.violations(), distanceVerdict(r, findings)...), ""
	if r.Focused {
		return out
	}
	preface := len(out)
	if forRecords := advice(r, findings); len(forRecords) > 0 {
		out, subject = append(out, forRecords...), "For metadata, "
	}
	out = append(out, partialVerdict(r, findings)...)
	out = append(out, halfBrokenVerdict(r, findings)...)
	for _, f := range clearest(r, findings) {
		out = append(out, subject+f.sentence(r))
	}
	if len(r.Faults) == 0 && !decidable(findings) {
		return append(out, tooFewRounds)
	}
	if len(r.Faults) == 0 && len(out) == preface {
		return append(out, "No difference larger than the noise.")
	}
	return out
}

// difference is a pair that has a winner.
type difference struct {
	Finding
	Pair
	others int // figures of the same topic with the same winner and loser
}

func (d difference) sentence(r *Result) string {
	winner, loser := r.label(d.Winner), r.label(d.loser())
	text := fmt.Sprintf("%s %s than %s: %s against %s", winner, d.Better, loser, d.value(d.Estimates[d.Winner].Median), d.value(d.Estimates[d.loser()].Median))
	switch d.others {
	case 0:
		return text + "."
	case 1:
		return text + "; it also leads in one related figure."
	default:
		return fmt.Sprintf("%s; it also leads in %d related figures.", text, d.others)
	}
}

// clearest returns the largest difference of each topic, for every pair and winner. Records, partial network failures
// and half-broken nodes have their own sentences. In a crowded report, only the widest pair of each figure counts.
func clearest(r *Result, findings []Finding) []difference {
	var out []difference
	for _, f := range findings {
		pairs := f.Pairs
		if l, ok := f.lead(r); ok && r.crowded() {
			pairs = []Pair{l.widest}
		}
		for _, p := range pairs {
			if p.Winner < 0 || onTopics(f.Topic) || f.Topic == partial {
				continue
			}
			now := difference{Finding: f, Pair: p}
			at := slices.IndexFunc(out, func(d difference) bool {
				return d.Topic == f.Topic && d.Winner == p.Winner && d.loser() == now.loser()
			})
			if at < 0 {
				out = append(out, now)
				continue
			}
			now.others, out[at].others = out[at].others+1, out[at].others+1
			if ratio(p.Ratio, 1) > ratio(out[at].Ratio, 1) {
				out[at] = now
			}
		}
	}
	return out
}

// value formats a measurement with three digits and its unit.
func (m Measure) value(v float64) string {
	if math.IsInf(v, 1) {
		return fmt.Sprintf("never within %g %s", m.limit, m.Unit)
	}
	unit := m.Unit
	if unit != "" && unit[0] != '/' {
		unit = " " + unit
	}
	return m.number(v) + unit
}

// number formats a measurement without its unit.
func (m Measure) number(v float64) string {
	switch {
	case math.IsInf(v, 1):
		return "never"
	case m.Topic == partial && m.Unit == "": // a count
		return fmt.Sprint(v)
	default:
		return number(v)
	}
}

// number formats a value with three digits, or more if its integer part needs them.
func number(v float64) string {
	switch {
	case v >= 100 || v == 0:
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	case v >= 1:
		return fmt.Sprintf("%.2f", v)
	default:
		return fmt.Sprintf("%.3f", v)
	}
}
