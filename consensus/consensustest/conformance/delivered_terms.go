package conformance

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// termsShown is how many entries on each side of a difference are shown.
const termsShown = 3

// span is a run of entries of one term.
type span struct{ first, last, term uint64 }

// deliveredTerms holds the terms of the entries that each process has delivered.
type deliveredTerms map[life][]span

func (d deliveredTerms) add(who life, index, term uint64) {
	spans := d[who]
	if n := len(spans) - 1; n >= 0 && spans[n].term == term && spans[n].last+1 == index {
		spans[n].last = index
		return
	}
	d[who] = append(spans, span{index, index, term})
}

// at returns the term of the entry that a process has delivered at index, or 0.
func (d deliveredTerms) at(who life, index uint64) uint64 {
	for _, s := range d[who] {
		if s.first <= index && index <= s.last {
			return s.term
		}
	}
	return 0
}

// around returns a table of the terms near index. It has a row for the given process, and for each replica's last
// process that got there.
func (d deliveredTerms) around(index uint64, also life) string {
	first, last := max(index, termsShown+1)-termsShown, index+termsShown
	latest := map[uint64]life{}
	for who, spans := range d {
		if who.number >= latest[who.replica].number && slices.ContainsFunc(spans, func(s span) bool { return s.first <= last && s.last >= first }) {
			latest[who.replica] = who
		}
	}
	rows := append(slices.Collect(maps.Values(latest)), also)
	slices.SortFunc(rows, func(a, b life) int { return cmp.Or(cmp.Compare(a.replica, b.replica), cmp.Compare(a.number, b.number)) })

	var b strings.Builder
	fmt.Fprintf(&b, "%-20s", "index")
	for i := first; i <= last; i++ {
		fmt.Fprintf(&b, " %6d", i)
	}
	for _, who := range slices.Compact(rows) {
		fmt.Fprintf(&b, "\n%-20s", fmt.Sprintf("replica %d, start %d", who.replica, who.number))
		for i := first; i <= last; i++ {
			if term := d.at(who, i); term != 0 {
				fmt.Fprintf(&b, " %6d", term)
			} else {
				fmt.Fprintf(&b, " %6s", "-")
			}
		}
	}
	return b.String()
}
