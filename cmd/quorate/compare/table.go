package compare

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// PrintTable writes the findings for a terminal. It ends with the verdict.
func (r *Result) PrintTable(w io.Writer) error {
	findings := judge(r)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	topic := ""
	for _, f := range findings {
		if f.Topic != topic {
			topic = f.Topic
			fmt.Fprintf(t, "\n%s", topic)
			for _, c := range r.Contenders {
				fmt.Fprintf(t, "\t%s", c.Label)
			}
			fmt.Fprintln(t, "\tdifference")
		}
		fmt.Fprintf(t, "  %s", f.Label)
		for _, e := range f.Estimates {
			fmt.Fprintf(t, "\t%s", f.cell(e))
		}
		fmt.Fprintf(t, "\t%s\n", f.difference(r))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	fmt.Fprintln(w)
	for _, line := range r.remarks() {
		fmt.Fprintln(w, "Note:", line)
	}
	for _, line := range verdict(r, findings) {
		fmt.Fprintln(w, line)
	}
	return nil
}

// cell is a median with its interval, or a dash.
func (f Finding) cell(e Estimate) string {
	if e.Count == 0 {
		return "-"
	}
	return fmt.Sprintf("%s (%s to %s)", f.value(e.Median), number(e.Low), number(e.High))
}

// difference describes how the pairs differ, with ~ for an inconclusive result.
func (f Finding) difference(r *Result) string {
	var out []string
	for _, p := range f.Pairs {
		if p.Winner < 0 {
			continue
		}
		text := fmt.Sprintf("%s, %.1f x", r.Contenders[p.Winner].Label, ratio(p.Ratio, 1))
		if len(r.Contenders) > 2 {
			text += " over " + r.Contenders[p.A+p.B-p.Winner].Label
		}
		out = append(out, text)
	}
	return cmp.Or(strings.Join(out, "; "), "~")
}

// remarks returns the caveats to show before the verdict.
func (r *Result) remarks() []string {
	var out []string
	if !r.Full {
		out = append(out, fmt.Sprintf("this was the quick run (rounds: %d); --full measures more and for longer", r.Rounds))
	}
	if r.Interrupted {
		out = append(out, fmt.Sprintf("interrupted; complete rounds: %d", r.Rounds))
	}
	return append(out, r.Warnings...)
}
