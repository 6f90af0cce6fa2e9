package compare

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/view/phrase"
)

// PrintTable writes the findings for a terminal. It ends with the verdict and the summary.
func (r *Result) PrintTable(w io.Writer) error {
	findings := judge(r)
	for _, t := range r.tables(findings) {
		if r.crowded() {
			t.narrow()
		}
		for _, row := range t.rows {
			row[0] = fmt.Sprint("  ", row[0])
		}
		fmt.Fprintln(w)
		if err := output.Titled(w, t.header, t.rows); err != nil {
			return err
		}
	}
	fmt.Fprintln(w)
	for _, line := range r.remarks() {
		fmt.Fprintln(w, "Note:", line)
	}
	for _, line := range verdict(r, findings) {
		fmt.Fprintln(w, line)
	}
	for _, l := range summary(r, findings) {
		fmt.Fprintf(w, "\n%s:\n  %s\n", l.Title, strings.Join(l.Items, "\n  "))
	}
	return nil
}

// grid is the table that answers one question. The question heads the column of labels.
type grid struct {
	header []string
	rows   [][]any
}

func (g *grid) add(label string, cells []string) {
	row := []any{label}
	for _, cell := range cells {
		row = append(row, cell)
	}
	g.rows = append(g.rows, row)
}

// tables arranges the abilities and the findings by question.
func (r *Result) tables(findings []Finding) (out []*grid) {
	under := func(question string, more ...string) *grid {
		if len(out) == 0 || out[len(out)-1].header[0] != question {
			out = append(out, &grid{header: slices.Concat([]string{question}, r.labels(question), more)})
		}
		return out[len(out)-1]
	}
	for _, a := range r.abilities() {
		under(whatItCanDo).add(a.Label, a.Cells)
	}
	for _, f := range findings {
		var cells []string
		for _, e := range f.Estimates {
			cells = append(cells, f.cell(e))
		}
		under(f.Topic, "difference").add(f.Label, append(cells, f.difference(r)))
		under(f.Topic).addRoundTrips(r, f)
	}
	return out
}

// labels returns the headings of a question's columns.
func (r *Result) labels(question string) (out []string) {
	for c := range r.columns(question) {
		out = append(out, r.label(c))
	}
	return out
}

// cell is a median with its interval, or a dash.
func (f Finding) cell(e Estimate) string {
	if e.Count == 0 {
		return "-"
	}
	if math.IsInf(e.Low, 1) || e.Count == 1 && f.Topic == halfBroken {
		return f.value(e.Median)
	}
	return fmt.Sprintf("%s (%s to %s)", f.value(e.Median), f.number(e.Low), f.number(e.High))
}

// difference describes how the pairs differ, with ~ for an inconclusive result, and which figures are missing or
// include a fallback.
func (f Finding) difference(r *Result) string {
	var out []string
	if l, ok := f.lead(r); ok && (f.Topic == partial || f.Topic == halfBroken) {
		out = append(out, l.choices)
	} else if ok && (f.Topic == records || r.crowded()) {
		out = append(out, l.String())
	}
	for _, p := range f.Pairs {
		if p.Winner < 0 || onTopics(f.Topic) || f.Topic == partial || r.crowded() {
			continue
		}
		text := fmt.Sprintf("%s, %.1f x", r.label(p.Winner), ratio(p.Ratio, 1))
		if len(r.Contenders) > 2 {
			text += " over " + r.label(p.loser())
		}
		out = append(out, text)
	}
	if f.allEqual() {
		out = append(out, "equal")
	}
	if len(out) == 0 && len(f.Pairs) > 0 {
		out = append(out, "~")
	}
	return cmp.Or(strings.Join(append(out, f.caveats(r)...), "; "), "~")
}

// caveats says which columns have no value and why, which fell back while they were measured, and which recovered in
// only some trials.
func (f Finding) caveats(r *Result) (out []string) {
	var omitted sharedTexts
	for c, e := range f.Estimates {
		if remarks := r.about(r.Omissions, f.Key, c); e.Count == 0 && len(remarks) > 0 {
			omitted.add(remarks[0].Why, r.label(c))
		}
		if e.Count > 0 && r.omitsStore(f.Key, c) {
			out = append(out, r.label(c)+": without its store")
		}
		if n := r.nevers(f.Key, c); n > 0 && n < e.Count {
			out = append(out, fmt.Sprintf("%s: never in %d of %d trials", r.label(c), n, e.Count))
		}
		if n := len(r.about(r.Fallbacks, f.Key, c)); n > 0 {
			out = append(out, fmt.Sprintf("%s fell back in %s", r.label(c), phrase.Plural(n, "round")))
		}
	}
	for _, o := range omitted {
		out = append(out, fmt.Sprintf("not measured for %s: %s", strings.Join(o.labels, ", "), o.text))
	}
	return out
}

// remarks returns the caveats to show before the verdict.
func (r *Result) remarks() []string {
	var out []string
	if r.Focused {
		out = append(out, "--all also measures partial network failures, half-broken nodes, cost and bytes")
	} else if !r.Full {
		out = append(out, fmt.Sprintf("this was the quick run (rounds: %d); --full measures more and for longer", r.Rounds))
	}
	if r.Interrupted {
		out = append(out, fmt.Sprintf("interrupted; complete rounds: %d", r.Rounds))
	}
	for c, contender := range r.Contenders {
		if a := contender.Abilities; a != nil && a.NoTopics != "" {
			out = append(out, fmt.Sprintf("%s has no figures for records: %s", contender.Label, a.NoTopics))
		}
		if at := slices.IndexFunc(r.Fallbacks, func(m Remark) bool { return m.Contender == c }); at >= 0 {
			out = append(out, fmt.Sprintf("a topic on %s fell back to in-sync replicas, first in round %d: %s; the marked figures include that time",
				contender.Label, r.Fallbacks[at].Round+1, r.Fallbacks[at].Why))
		}
	}
	if note := r.partialNote(); note != "" {
		out = append(out, note)
	}
	return slices.Concat(out, r.storeNotes(), r.certificateNotes(), r.Warnings)
}
