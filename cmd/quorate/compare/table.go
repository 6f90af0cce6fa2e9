package compare

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/quorate/quorate/cmd/internal/output"
	"github.com/quorate/quorate/core/humanize"
)

// PrintTable writes the answer and then the details, for a terminal.
func (r *Result) PrintTable(w io.Writer) error {
	findings := judge(r)
	a := r.answer(findings)
	if err := r.printAnswer(w, a); err != nil {
		return err
	}
	fmt.Fprintf(w, "\nDetails\n\n%s\n", aboutCells)
	tables := r.tables(findings)
	if r.crowded() {
		for _, t := range tables {
			t.narrow()
		}
	}
	if len(a.Further.Rows) > 0 {
		tables = append(tables, a.Further.grid(furtherTitle, r.crowded()))
	}
	for _, t := range tables {
		for _, row := range t.rows {
			row[0] = fmt.Sprint("  ", row[0])
		}
		if err := t.print(w); err != nil {
			return err
		}
	}
	fmt.Fprintln(w)
	for _, line := range r.notes() {
		fmt.Fprintln(w, "Note:", line)
	}
	return output.Line(w, "%s.", r.setup())
}

func (r *Result) printAnswer(w io.Writer, a answer) error {
	for _, alert := range a.alerts() {
		fmt.Fprintf(w, "%s\n\n", alert)
	}
	fmt.Fprintf(w, "Recommendation:\n  %s\n", strings.Join(a.Recommendation, "\n  "))
	if len(a.Table.Rows) > 0 {
		if err := a.Table.grid("", r.crowded()).print(w); err != nil {
			return err
		}
	}
	if len(a.Basis) > 0 {
		fmt.Fprintf(w, "\n%s\n", strings.Join(a.Basis, "\n"))
	}
	return nil
}

// setup names the machine and the executable.
func (r *Result) setup() string {
	machine := fmt.Sprintf("%s, %d cores, %s", r.Machine.CPU, r.Machine.Cores, r.Machine.Disk)
	if r.Cluster != nil {
		machine = fmt.Sprintf("The clients ran on %s, %d cores", r.Machine.CPU, r.Machine.Cores)
	}
	return machine + ", " + r.build()
}

// build names the executable that took the measurements.
func (r *Result) build() string {
	if r.Commit == "" {
		return "Quorate " + r.Quorate
	}
	return fmt.Sprintf("Quorate %s, commit %s", r.Quorate, r.Commit)
}

// furtherTitle heads the differences that did not fit into the answer.
const furtherTitle = "Further means and differences"

// aboutCells explains the tables of the details.
const aboutCells = "The table for each question gives the median of all rounds, and their range."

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

// print writes the table after an empty line.
func (g *grid) print(w io.Writer) error {
	fmt.Fprintln(w)
	return output.Titled(w, g.header, g.rows)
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
		under(f.Topic, "remarks").add(f.Label, append(cells, f.remarks(r)))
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

// cell is a median with the range of its samples, or a dash.
func (f Finding) cell(e Estimate) string {
	if e.Count == 0 {
		return "-"
	}
	if math.IsInf(e.Low, 1) || e.Count == 1 {
		return f.value(e.Median)
	}
	return fmt.Sprintf("%s (%s to %s)", f.value(e.Median), f.number(e.Low), f.number(e.High))
}

// remarks says which columns have no value and why, which fell back while they were measured, and which recovered in
// only some trials.
func (f Finding) remarks(r *Result) string {
	var out []string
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
			out = append(out, fmt.Sprintf("%s fell back in %s", r.label(c), humanize.Plural(n, "round")))
		}
	}
	for _, o := range omitted {
		out = append(out, fmt.Sprintf("not measured for %s: %s", strings.Join(o.labels, ", "), o.text))
	}
	return strings.Join(out, "; ")
}

// notes says what the run covered. What puts its figures in doubt is in the answer instead.
func (r *Result) notes() []string {
	var out []string
	if r.Focused {
		out = append(out, "--all also measures partial network failures, half-broken nodes, cost and bytes")
	} else if !r.Full && r.Cluster == nil {
		out = append(out, fmt.Sprintf("this was the quick run (rounds: %d); --full measures more and for longer", r.Rounds))
	}
	for _, contender := range r.Contenders {
		if a := contender.Abilities; a != nil && a.NoTopics != "" {
			out = append(out, fmt.Sprintf("%s has no figures for records: %s", contender.Label, a.NoTopics))
		}
	}
	if note := r.partialNote(); note != "" {
		out = append(out, note)
	}
	out = append(out, r.storeNotes()...)
	if r.Focused {
		return out
	}
	return append(out, r.certificateNotes()...)
}

// partialNote says how the partial network failures were measured, or is "" if they were not.
func (r *Result) partialNote() string {
	if !slices.ContainsFunc(r.Samples, func(s Sample) bool { return strings.HasPrefix(s.Measure, partialPrefix) }) {
		return ""
	}
	note := "partial network failures were tried on the backends alone, because the brokers' own heartbeats would decide the outcome"
	switch {
	case len(r.Faults) > 0:
		return note
	case slices.ContainsFunc(r.Samples, func(s Sample) bool { return s.Never && strings.HasSuffix(s.Measure, healFigure) }):
		return note + "; no committed entry was lost or changed, as far as the replicas had caught up"
	default:
		return note + "; no committed entry was lost or changed"
	}
}

// narrow moves each range to a row below its median, which halves the width of the columns.
func (g *grid) narrow() {
	var rows [][]any
	for _, row := range g.rows {
		below, split := slices.Repeat([]any{""}, len(row)), false
		for i := 1; i < len(row)-1; i++ {
			median, spread, found := strings.Cut(fmt.Sprint(row[i]), " (")
			if found && strings.Contains(spread, " to ") {
				row[i], below[i], split = median, "("+spread, true
			}
		}
		rows = append(rows, row)
		if split {
			rows = append(rows, below)
		}
	}
	g.rows = rows
}
