package compare

import (
	"fmt"
	"io"
	"regexp"
	"strings"
)

// PrintMarkdown writes the answer for a pull request, with the details folded away.
func (r *Result) PrintMarkdown(w io.Writer) error {
	findings := judge(r)
	a := r.answer(findings)
	var b strings.Builder
	for _, alert := range a.alerts() {
		fmt.Fprintf(&b, "**%s**\n\n", escape(alert))
	}
	fmt.Fprintf(&b, "**Recommendation:**\n\n- %s\n\n", strings.Join(escapeAll(a.Recommendation), "\n- "))
	b.WriteString(a.Table.markdown(""))
	for _, line := range a.Basis {
		fmt.Fprintf(&b, "%s\n\n", escape(line))
	}
	fmt.Fprintf(&b, "<details><summary>Details</summary>\n\n%s\n\n", aboutCells)
	for _, t := range r.tables(findings) {
		rows := [][]string{escapeAll(t.header)}
		for _, row := range t.rows {
			var cells []string
			for _, cell := range row {
				cells = append(cells, escape(fmt.Sprint(cell)))
			}
			rows = append(rows, cells)
		}
		b.WriteString(markdownTable(rows))
	}
	b.WriteString(a.Further.markdown(furtherTitle))
	for _, line := range r.notes() {
		fmt.Fprintf(&b, "Note: %s\n\n", escape(line))
	}
	fmt.Fprintf(&b, "%s. Repeat with %s.\n\n</details>\n", escape(r.setup()), codeSpan(r.Command))
	_, err := io.WriteString(w, b.String())
	return err
}

// markdown returns the table, or "" if it has no rows.
func (t differences) markdown(title string) string {
	if len(t.Rows) == 0 {
		return ""
	}
	rows := [][]string{{title}}
	for _, c := range t.Columns {
		rows[0] = append(rows[0], escape(c.Name))
	}
	for _, row := range t.Rows {
		cells := []string{escape(row.Name)}
		for _, c := range row.Cells {
			text := c.Value
			if c.Verdict != "" {
				text += ", **" + c.Verdict + "**"
			}
			if c.Shift != "" {
				text += "<br>" + strings.TrimSpace(c.Shift+" "+c.Interval)
			}
			cells = append(cells, text)
		}
		rows = append(rows, cells)
	}
	return markdownTable(rows)
}

// markdownTable lays out a header and the rows below it. Their cells must have been escaped.
func markdownTable(rows [][]string) string {
	var b strings.Builder
	for i, row := range rows {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|%s\n", strings.Repeat("---|", len(row)))
		}
	}
	return b.String() + "\n"
}

// markup matches a command that our own text quotes, or else one character that Markdown would interpret.
var markup = regexp.MustCompile("`quorate [\\w -]+`|[`\\\\*_\\[\\]<>|~&$]")

// escape makes text appear as it is, on one line. Labels and errors come from users and their plugins.
func escape(text string) string {
	return markup.ReplaceAllStringFunc(oneLine.Replace(text), func(found string) string {
		if len(found) > 1 {
			return found
		}
		return `\` + found
	})
}

var oneLine = strings.NewReplacer("\n", " ", "\r", " ")

func escapeAll(texts []string) (out []string) {
	for _, text := range texts {
		out = append(out, escape(text))
	}
	return out
}

// codeSpan puts text between more backticks than it has in a row.
func codeSpan(text string) string {
	fence := "`"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	if len(fence) > 1 {
		text = " " + text + " "
	}
	return fence + oneLine.Replace(text) + fence
}
