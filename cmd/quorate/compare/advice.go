package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Records always have a column more than there are backends, and a sentence for every pair would hide the answer. So
// their findings name the choices that remain: the columns that no other column beats.

// lead is the outcome of a finding in which at least one column was beaten.
type lead struct {
	choices string // "etcd-raft or isr"
	// narrowest and widest are the extremes among the pairs that one of the choices won.
	narrowest, widest Pair
}

// lead returns false if no pair has a winner.
func (f Finding) lead(r *Result) (lead, bool) {
	beaten := func(column int) bool {
		return slices.ContainsFunc(f.Pairs, func(p Pair) bool { return p.Winner >= 0 && p.loser() == column })
	}
	won := slices.DeleteFunc(slices.Clone(f.Pairs), func(p Pair) bool { return p.Winner < 0 || beaten(p.Winner) })
	if len(won) == 0 {
		return lead{}, false
	}
	var choices []string
	for c, e := range f.Estimates {
		// As in its summary, a focused run does not name a column that is merely open.
		proven := !r.Focused || slices.ContainsFunc(won, func(p Pair) bool { return p.Winner == c })
		if e.Count > 0 && !beaten(c) && proven && !r.omitsStore(f.Key, c) {
			choices = append(choices, r.label(c))
		}
	}
	slices.SortStableFunc(won, func(a, b Pair) int { return cmp.Compare(ratio(a.Ratio, 1), ratio(b.Ratio, 1)) })
	return lead{strings.Join(choices, " or "), won[0], won[len(won)-1]}, true
}

// String returns the choices and how far they are ahead.
func (l lead) String() string {
	least, most := fmt.Sprintf("%.1f", ratio(l.narrowest.Ratio, 1)), fmt.Sprintf("%.1f", ratio(l.widest.Ratio, 1))
	if least == most {
		return fmt.Sprintf("%s, %s x", l.choices, most)
	}
	return fmt.Sprintf("%s, %s to %s x", l.choices, least, most)
}

// advice returns a sentence for each set of choices that is ahead in some figure for records.
func advice(r *Result, findings []Finding) (out []string) {
	var order []string
	reasons := map[string][]string{}
	for _, f := range findings {
		l, ok := f.lead(r)
		if f.Topic != records || !ok {
			continue
		}
		if reasons[l.choices] == nil {
			order = append(order, l.choices)
		}
		p := l.widest
		reasons[l.choices] = append(reasons[l.choices], fmt.Sprintf("%s (%s against %s on %s)",
			f.Better, f.value(f.Estimates[p.Winner].Median), f.value(f.Estimates[p.loser()].Median), r.label(p.loser())))
	}
	for _, choices := range order {
		out = append(out, fmt.Sprintf("For records, choose %s for %s.", choices, enumerate(reasons[choices])))
	}
	return out
}
