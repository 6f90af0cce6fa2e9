package compare

import (
	"fmt"
	"slices"
	"strings"
)

// crowded reports whether there are too many pairs of columns to name each: five backends and isr make 15. Such a
// report goes by figure instead.
func (r *Result) crowded() bool { return len(r.Contenders) > 3 }

// equalSets returns a line for each figure with equal columns. Every column of a set is equal to every other.
func equalSets(r *Result, findings []Finding) (out []string) {
	for _, f := range findings {
		var sets [][]int
		var texts []string
		for _, p := range f.Pairs {
			named := func(set []int) bool { return slices.Contains(set, p.A) && slices.Contains(set, p.B) }
			if !p.Equal || slices.ContainsFunc(sets, named) {
				continue
			}
			set := f.equalTo(p)
			var labels []string
			for _, c := range set {
				labels = append(labels, r.label(c))
			}
			sets, texts = append(sets, set), append(texts, enumerate(labels))
		}
		if len(texts) > 0 {
			out = append(out, headlines[f.Key]+": "+strings.Join(texts, "; "))
		}
	}
	return out
}

// equalTo extends an equal pair by each column that is equal to all before it.
func (f Finding) equalTo(p Pair) []int {
	set := []int{p.A, p.B}
	for c := range f.Estimates {
		differs := func(other int) bool {
			return !slices.ContainsFunc(f.Pairs, func(q Pair) bool { return q.Equal && q.A == min(c, other) && q.B == max(c, other) })
		}
		if !slices.ContainsFunc(set, differs) {
			set = append(set, c)
		}
	}
	slices.Sort(set)
	return set
}

// openFigures returns a line for each figure with open pairs, and the range of its medians.
func openFigures(r *Result, findings []Finding) (out []string) {
	for _, f := range findings {
		open := slices.DeleteFunc(slices.Clone(f.Pairs), func(p Pair) bool { return !p.open() })
		if len(open) > 0 {
			ranked := f.ranked()
			out = append(out, fmt.Sprintf("%s: %d of %d pairs; medians from %s to %s",
				headlines[f.Key], len(open), len(f.Pairs), f.labelled(r, ranked[0]), f.labelled(r, ranked[len(ranked)-1])))
		}
	}
	return out
}

// narrow moves each interval to a row below its median, which halves the width of the columns.
func (g *grid) narrow() {
	var rows [][]any
	for _, row := range g.rows {
		below, split := slices.Repeat([]any{""}, len(row)), false
		for i := 1; i < len(row)-1; i++ {
			median, interval, found := strings.Cut(fmt.Sprint(row[i]), " (")
			if found && strings.Contains(interval, " to ") {
				row[i], below[i], split = median, "("+interval, true
			}
		}
		rows = append(rows, row)
		if split {
			rows = append(rows, below)
		}
	}
	g.rows = rows
}
