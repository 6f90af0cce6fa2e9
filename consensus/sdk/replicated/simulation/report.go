package simulation

import (
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

// report explains a failure. The fields are exported for the page's template.
type report struct {
	Backend     string
	Rule, Words string
	What        string
	Stack       []string
	Origin      string // how the schedule was found
	Settings    string
	Steps       []timedText
	Indexes     []uint64
	Index       uint64 // the entry that matters, or 0
	Logs        []logRow
	Command     string // empty if the run cannot be repeated
}

type timedText struct{ At, Text string }

// logRow is a replica's log at the report's indexes.
type logRow struct {
	Replica string
	Cells   []logCell
}

type logCell struct {
	Text      string
	Committed bool
}

const logLegend = "A cell is the term of an entry: [2] is committed there, 2~ is not on disk yet, and s is in a snapshot."

func newReport(w *world) *report {
	f := w.failure
	r := &report{
		Backend: w.subject.backend.Describe().Backend, Rule: f.rule.id, Words: f.rule.words, What: "At " + seconds(f.at) + ": " + f.what,
		Stack: strings.FieldsFunc(f.stack, func(c rune) bool { return c == '\n' }), Index: f.index,
	}
	shown := w.schedule.settings
	shown[learners] = w.settings[learners]
	r.Settings = shown.describe()
	for _, one := range w.trace.records {
		if one.kind == recordStep {
			r.Steps = append(r.Steps, timedText{seconds(one.at), one.text})
		}
	}
	var last uint64
	for id := range w.everyone.all() {
		last = max(last, w.replicas[id].state.Last, w.replicas[id].store.disk.last())
	}
	const margin = 5
	if f.index != 0 {
		last = min(last, f.index+margin)
	}
	for index := max(last, 2*margin+1) - 2*margin; index <= last; index++ {
		r.Indexes = append(r.Indexes, index)
	}
	for id := range w.everyone.all() {
		r.Logs = append(r.Logs, newLogRow(w.replicas[id], r.Indexes))
	}
	return r
}

func newLogRow(r *replica, indexes []uint64) logRow {
	d := &r.store.disk
	row, committed := logRow{Replica: fmt.Sprintf("replica %d: down, term %d, last index %d", r.id, d.state.Term, d.last())}, d.state.Commit
	find := func(index uint64) (seglog.Entry, bool) { e, err := d.entry(index); return e, err == nil }
	if r.isUp() {
		s := r.process.State() // a panic may have interrupted its turn
		role := s.Role
		if s.Reported.Role == consensus.Learner || s.Reported.Role == consensus.Removed {
			role = s.Reported.Role
		}
		row.Replica, committed, find = fmt.Sprintf("replica %d: %s, term %d, last index %d", r.id, role, s.Term, s.Last), s.Committed, r.process.Entry
	}
	for _, index := range indexes {
		cell := logCell{Committed: index <= max(committed, d.mark.Index)}
		switch e, found := find(index); {
		case found:
			cell.Text = strconv.FormatUint(e.Term, 10)
			if !d.holds(e) {
				cell.Text += "~"
			}
			if cell.Committed {
				cell.Text = "[" + cell.Text + "]"
			}
		case cell.Committed:
			cell.Text = "s"
		}
		row.Cells = append(row.Cells, cell)
	}
	return row
}

func (r *report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s breaks rule %s: %s\n\n%s\n", r.Backend, r.Rule, r.Words, r.What)
	for _, frame := range r.Stack {
		fmt.Fprintf(&b, "  %s\n", frame)
	}
	fmt.Fprintf(&b, "\n%s\nSettings: %s.\n", r.Origin, r.Settings)
	for i, s := range r.Steps {
		fmt.Fprintf(&b, "  %2d. %s  %s\n", i+1, s.At, s.Text)
	}
	if len(r.Steps) == 0 {
		b.WriteString("No step is needed.\n")
	}
	fmt.Fprintf(&b, "\n%s\n", logLegend)
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "  index")
	for _, index := range r.Indexes {
		if index == r.Index {
			fmt.Fprintf(table, "\t>%d<", index)
		} else {
			fmt.Fprintf(table, "\t%d", index)
		}
	}
	for _, row := range r.Logs {
		fmt.Fprintf(table, "\n  %s", row.Replica)
		for _, cell := range row.Cells {
			fmt.Fprintf(table, "\t%s", cell.Text)
		}
	}
	fmt.Fprintln(table)
	_ = table.Flush() // a strings.Builder cannot fail
	if r.Command != "" {
		fmt.Fprintf(&b, "\nRepeat it: %s\n", r.Command)
	}
	return b.String()
}
