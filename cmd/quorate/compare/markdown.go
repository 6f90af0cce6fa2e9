package compare

import (
	"fmt"
	"io"
	"strings"
)

// PrintMarkdown writes the findings for a pull request.
func (r *Result) PrintMarkdown(w io.Writer) error {
	findings := judge(r)
	var b strings.Builder
	b.WriteString(summarize(r, findings).text("**%s**\n\n", "- "))
	for _, t := range r.tables(findings) {
		fmt.Fprintf(&b, "\n| %s |\n|%s\n", strings.Join(t.header, " | "), strings.Repeat("---|", len(t.header)))
		for _, row := range t.rows {
			for _, cell := range row {
				fmt.Fprintf(&b, "| %s ", cell)
			}
			b.WriteString("|\n")
		}
	}
	b.WriteString("\n")
	for _, line := range r.notes() {
		fmt.Fprintf(&b, "Note: %s\n\n", line)
	}
	fmt.Fprintf(&b, "%s, %d cores, %s, Quorate %s. %s Repeat with `%s`.\n", r.Machine.CPU, r.Machine.Cores, r.Machine.Disk, r.Quorate, aboutCells, r.Command)
	_, err := io.WriteString(w, b.String())
	return err
}
