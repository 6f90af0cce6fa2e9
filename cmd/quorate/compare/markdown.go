package compare

import (
	"fmt"
	"io"
	"regexp"
	"strings"
)

// PrintMarkdown writes the findings for a pull request.
func (r *Result) PrintMarkdown(w io.Writer) error {
	findings := judge(r)
	var b strings.Builder
	b.WriteString(summarize(r, findings).escaped().text("**%s**\n\n", "- "))
	for _, t := range r.tables(findings) {
		fmt.Fprintf(&b, "\n| %s |\n|%s\n", strings.Join(escapeAll(t.header), " | "), strings.Repeat("---|", len(t.header)))
		for _, row := range t.rows {
			for _, cell := range row {
				fmt.Fprintf(&b, "| %s ", escape(fmt.Sprint(cell)))
			}
			b.WriteString("|\n")
		}
	}
	b.WriteString("\n")
	for _, line := range r.notes() {
		fmt.Fprintf(&b, "Note: %s\n\n", escape(line))
	}
	setup := fmt.Sprintf("%s, %d cores, %s, Quorate %s", r.Machine.CPU, r.Machine.Cores, r.Machine.Disk, r.Quorate)
	fmt.Fprintf(&b, "%s. %s Repeat with %s.\n", escape(setup), aboutCells, codeSpan(r.Command))
	_, err := io.WriteString(w, b.String())
	return err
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

// escaped returns the summary with all its text escaped.
func (s summary) escaped() summary {
	out := summary{Violations: escapeAll(s.Violations), Warnings: escapeAll(s.Warnings), Basis: escapeAll(s.Basis), Recommendation: escapeAll(s.Recommendation)}
	for _, m := range s.Matches {
		escaped := match{Title: escape(m.Title), Column: m.Column}
		for _, l := range m.Lines {
			escaped.Lines = append(escaped.Lines, line{Ratio: l.Ratio, Claim: escape(l.Claim), Meaning: escape(l.Meaning)})
		}
		out.Matches = append(out.Matches, escaped)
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
