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
	for _, line := range verdict(r, findings) {
		fmt.Fprintf(&b, "- %s\n", line)
	}
	for _, l := range summary(r, findings) {
		fmt.Fprintf(&b, "- **%s**\n  - %s\n", l.Title, strings.Join(l.Items, "\n  - "))
	}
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
	for _, line := range r.remarks() {
		fmt.Fprintf(&b, "Note: %s\n\n", line)
	}
	fmt.Fprintf(&b, "%s, %d cores, %s, Quorate %s. Medians with 95 %% intervals. Repeat with `%s`.\n", r.Machine.CPU, r.Machine.Cores, r.Machine.Disk, r.Quorate, r.Command)
	_, err := io.WriteString(w, b.String())
	return err
}
