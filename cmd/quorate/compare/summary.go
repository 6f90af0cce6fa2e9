package compare

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/view/phrase"
)

// list is one part of a focused run's summary.
type list struct {
	Title string
	Items []string
}

// summary says what to pick for what, what is equal and what is open. Only a focused run has one.
func summary(r *Result, findings []Finding) []list {
	if !r.Focused {
		return nil
	}
	findings = slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return !f.isHeadline() })
	var picks []string
	for _, f := range findings {
		picks = append(picks, f.picks(r)...)
	}
	equal, open := byPair(r, findings, func(p Pair) bool { return p.Equal }), byPair(r, findings, Pair.open)
	if r.crowded() {
		equal, open = equalSets(r, findings), openFigures(r, findings)
	}
	return slices.DeleteFunc([]list{
		{"What to pick", picks},
		{fmt.Sprintf("Equal within %g %% (outages: plus %g s)", 100*margin, outageMargin), equal},
		{fmt.Sprintf("Still open after %s (--full measures for longer)", phrase.Plural(r.Rounds, "round")), open},
	}, func(l list) bool { return len(l.Items) == 0 })
}

// picks returns a line for each set of columns that have beaten the same others, the best first.
func (f Finding) picks(r *Result) (out []string) {
	losers, order := make([][]string, len(f.Estimates)), []int{}
	for _, p := range f.Pairs {
		if p.Winner >= 0 {
			losers[p.Winner] = append(losers[p.Winner], f.labelled(r, p.loser()))
		}
	}
	for c := range losers {
		if len(losers[c]) > 0 && (!r.crowded() || !f.beatenByBackend(r, c)) {
			order = append(order, c)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return len(losers[b]) - len(losers[a]) })
	var winners sharedTexts
	for _, c := range order {
		winners.add(enumerate(losers[c]), f.labelled(r, c))
	}
	for _, w := range winners {
		out = append(out, fmt.Sprintf("%s: %s, over %s", headlines[f.Key], strings.Join(w.labels, " or "), w.text))
	}
	return out
}

// beatenByBackend reports whether a column has lost to one other than isr. A crowded report does not recommend it.
func (f Finding) beatenByBackend(r *Result, column int) bool {
	return slices.ContainsFunc(f.Pairs, func(p Pair) bool { return p.Winner >= 0 && p.Winner < len(r.Contenders) && p.loser() == column })
}

// labelled returns a column's name with its median.
func (f Finding) labelled(r *Result, column int) string {
	return fmt.Sprintf("%s (%s)", r.label(column), f.value(f.Estimates[column].Median))
}

// byPair returns a line for each pair of columns, with the figures in which it has an outcome.
func byPair(r *Result, findings []Finding, has func(Pair) bool) (out []string) {
	var pairs sharedTexts
	for _, f := range findings {
		for _, p := range f.Pairs {
			if has(p) {
				pairs.add(r.label(p.A)+" and "+r.label(p.B), headlines[f.Key]+f.leaning(r, p))
			}
		}
	}
	for _, p := range pairs {
		out = append(out, p.text+": "+strings.Join(p.labels, ", "))
	}
	return out
}

// leaning names the column of an open pair that was ahead by more than the margin in every round, or is "". That is an
// observation and not a test, but it shows where more rounds would pay.
func (f Finding) leaning(r *Result, p Pair) string {
	a, b := r.paired(f.Measure, p)
	if !p.open() || len(a) <= firstLook {
		return ""
	}
	for i := range a {
		if math.Abs(b[i]-a[i]) <= math.Log1p(margin) || (b[i] > a[i]) != (b[0] > a[0]) {
			return ""
		}
	}
	ahead := p.A
	if (b[0] > a[0]) == f.Higher {
		ahead = p.B
	}
	return " (leans to " + r.label(ahead) + ")"
}

// allEqual reports whether every column is known to be within the margin of every other.
func (f Finding) allEqual() bool {
	return len(f.Pairs) > 0 && !slices.ContainsFunc(f.Pairs, func(p Pair) bool { return !p.Equal })
}
