package compare

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/aclements/go-moremath/stats"

	"github.com/quorate/quorate/core/humanize"
)

// answerRows is the most rows that the answer's table has, so that the answer fits on a screen.
const answerRows = 10

// answer is the verdict on a run. Every format begins with its parts, in this order.
type answer struct {
	Violations     []string // of guarantees
	Warnings       []string // what else puts the figures in doubt
	Check          *verdict // nil without --fail-if-worse
	Recommendation []string
	Table          differences
	Basis          []string // how to read the table, and what was measured where
	// Further has the rows that did not fit into Table. They are among the details.
	Further differences
}

// differences is a table with a row for each measure.
type differences struct {
	Columns []lane
	Rows    []differenceRow
}

type differenceRow struct {
	Name  string
	Cells []differenceCell
}

// differenceCell is a column's figure, and how it differs from the first one in its row that is compared.
type differenceCell struct {
	Value    string // "115 MB/s"
	Verdict  string // "better" or "worse", if the difference is clear and matters
	Shift    string // "+15 %", or why there is no number
	Interval string // "(+5 to +25)"
}

func (r *Result) answer(findings []Finding) answer {
	a := answer{Violations: r.violations(), Check: r.check(findings), Recommendation: recommend(r, findings)}
	for _, warning := range r.allWarnings() {
		a.Warnings = append(a.Warnings, "Warning: "+warning+".")
	}
	if r.Interrupted {
		a.Warnings = append(a.Warnings, fmt.Sprintf("Warning: the run was interrupted after %s.", humanize.Plural(r.Rounds, "complete round")))
	}
	first, further := splitRows(findings)
	a.Table, a.Further = r.differences(first), r.differences(further)
	if len(first) > 0 {
		a.Basis = []string{fmt.Sprintf("Below each mean is its difference from the first column, with an interval. All intervals hold with %g %% confidence.", 100*(1-errorRate))}
	}
	a.Basis = append(a.Basis, r.basis()...)
	return a
}

// splitRows divides the findings that compare columns into those of the answer and the rest. The answer prefers the
// headlines, and then the clear differences.
func splitRows(findings []Finding) (first, further []Finding) {
	compared := slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return len(f.Pairs) == 0 })
	rank := func(f Finding) int {
		switch {
		case f.isHeadline():
			return 0
		case slices.ContainsFunc(f.Pairs, func(p Pair) bool { return f.isClear(p.Difference) }):
			return 1
		default:
			return 2
		}
	}
	ranked := slices.SortedStableFunc(slices.Values(compared), func(a, b Finding) int { return cmp.Compare(rank(a), rank(b)) })
	chosen := ranked[:min(answerRows, len(ranked))]
	for _, f := range compared {
		if slices.ContainsFunc(chosen, func(c Finding) bool { return c.Key == f.Key }) {
			first = append(first, f)
		} else {
			further = append(further, f)
		}
	}
	return first, further
}

// isClear reports whether a difference is certain, and large enough to matter.
func (m Measure) isClear(d Difference) bool { return d.decided() && m.matters(d) }

func (r *Result) differences(findings []Finding) (t differences) {
	columns := 0
	for _, f := range findings {
		columns = max(columns, len(f.Estimates))
	}
	for c := range columns {
		t.Columns = append(t.Columns, lane{Series: r.series(c), Name: r.label(c)})
	}
	for _, f := range findings {
		row := differenceRow{Name: f.Name}
		for c := range columns {
			row.Cells = append(row.Cells, f.differenceCell(r, c))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

func (f Finding) differenceCell(r *Result, column int) differenceCell {
	cell := differenceCell{Value: f.mean(r, column)}
	base := f.Pairs[0].A
	p, compared := f.pairOf(base, column)
	switch {
	case column == base && base > 0:
		cell.Shift = "the base of this row"
	case column < len(f.Estimates) && r.omitsStore(f.Key, column):
		cell.Shift = "without its store"
	case !compared || p.isVoid():
	case f.isVague(p.Difference):
		cell.Shift = tooVague
	default:
		cell.Shift, cell.Interval = f.shift(p.Value), f.interval(p.Difference)
		if f.isClear(p.Difference) {
			cell.Verdict = f.direction(p.Difference)
		}
	}
	return cell
}

// mean formats a column's mean on the measure's scale. Unlike the median, it agrees with the differences.
func (f Finding) mean(r *Result, column int) string {
	if column >= len(f.Estimates) {
		return "-"
	}
	values := r.scaledValues(f.Measure, column)
	nevers, trials := r.nevers(f.Key, column), f.Estimates[column].Count
	switch {
	case len(values) == 0:
		return "-"
	case nevers == trials:
		return f.value(f.Estimates[column].Median)
	case nevers > 0:
		return fmt.Sprintf("never in %d of %d trials", nevers, trials)
	default:
		return f.value(f.unscaled(stats.Mean(values)))
	}
}

// grid returns the table as text, with each difference below its value. A narrow one has a third line for the intervals.
func (t differences) grid(title string, narrow bool) *grid {
	g := &grid{header: []string{title}}
	for _, c := range t.Columns {
		g.header = append(g.header, c.Name)
	}
	for _, row := range t.Rows {
		var values, shifts, intervals []string
		for _, c := range row.Cells {
			shift, interval := strings.TrimSpace(c.Shift+" "+c.Interval), ""
			if narrow && c.Shift == tooVague {
				shift, interval = "not measured", "well enough"
			} else if narrow {
				shift, interval = c.Shift, c.Interval
			}
			values = append(values, strings.TrimSuffix(c.Value+", "+c.Verdict, ", "))
			shifts = append(shifts, shift)
			intervals = append(intervals, interval)
		}
		g.add(row.Name, values)
		for _, line := range [][]string{shifts, intervals} {
			if strings.Join(line, "") != "" {
				g.add("", line)
			}
		}
	}
	return g
}

// allWarnings returns the warnings of the run, and one for each contender whose topic fell back.
func (r *Result) allWarnings() []string {
	out := slices.Clone(r.Warnings)
	for c, contender := range r.Contenders {
		if first, ok := r.firstFallback(c); ok {
			out = append(out, fmt.Sprintf("a topic on %s fell back to in-sync replicas, first in round %d: %s; the differences leave out those rounds",
				contender.Label, first.Round+1, first.Why))
		}
	}
	return out
}

func (r *Result) firstFallback(contender int) (Remark, bool) {
	at := slices.IndexFunc(r.Fallbacks, func(m Remark) bool { return m.Contender == contender })
	if at < 0 {
		return Remark{}, false
	}
	return r.Fallbacks[at], true
}

// crowded reports whether there are so many columns that a terminal needs narrow ones.
func (r *Result) crowded() bool { return len(r.Contenders) > 3 }

// violations names each contender that violated a guarantee.
func (r *Result) violations() (out []string) {
	for c := range r.columns(records) {
		if at := slices.IndexFunc(r.Faults, func(f Fault) bool { return f.Contender == c }); at >= 0 {
			f := r.Faults[at]
			out = append(out, fmt.Sprintf("%s cannot be trusted: %s (round %d, %s). Its figures do not count.", r.label(c), f.What, f.Round+1, f.During))
		}
	}
	return out
}

// basis says what the figures rest on.
func (r *Result) basis() (out []string) {
	if r.hasWorkload() {
		out = append(out, fmt.Sprintf("Workload: %v.", r.Workload))
	}
	if !r.Distance.IsZero() {
		out = append(out, fmt.Sprintf("Measured with %v.", r.Distance))
	}
	if r.Cluster != nil {
		out = append(out, fmt.Sprintf("Measured on %v.", r.Cluster),
			"Not measured there: outages, metadata commits, CPU and bytes written, which need faults or the nodes' processes.")
	}
	return out
}

// alerts returns the sentences that precede the recommendation.
func (a answer) alerts() []string {
	out := slices.Concat(a.Violations, a.Warnings)
	if a.Check != nil {
		out = append(out, a.Check.Text())
	}
	return out
}
