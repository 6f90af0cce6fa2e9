package compare

import (
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/view/phrase"
)

// summary is the verdict on a run. Every format shows its parts in this order.
type summary struct {
	Violations     []string // of guarantees
	Warnings       []string // what else puts the figures in doubt
	Matches        []match
	Basis          []string // the workload, and what the intervals mean
	Recommendation []string
}

// match compares one column with another in every measure that both have.
type match struct {
	Title  string
	Column int
	Lines  []line
}

// line is one ratio in words.
type line struct {
	Ratio
	Claim   string // "1.15 times the throughput (1.05 to 1.25)"
	Meaning string // "better"
}

func summarize(r *Result, findings []Finding) summary {
	s := summary{Violations: r.violations(), Recommendation: recommend(r, findings)}
	for _, warning := range r.Warnings {
		s.Warnings = append(s.Warnings, "Warning: "+warning+".")
	}
	if r.Interrupted {
		s.Warnings = append(s.Warnings, fmt.Sprintf("Warning: the run was interrupted after %s.", phrase.Plural(r.Rounds, "complete round")))
	}
	for b := 1; b <= len(r.Contenders); b++ { // in-sync replicas are the last column, so the user's backends come first
		for a := range b {
			if m := matchOf(r, findings, a, b); len(m.Lines) > 0 {
				s.Matches = append(s.Matches, m)
			}
		}
	}
	s.Basis = r.basis()
	return s
}

// crowded reports whether there are too many pairs of columns to show each: five backends and isr make 15.
func (r *Result) crowded() bool { return len(r.Contenders) > 3 }

// matchOf compares column b with column a. A crowded summary compares only with the first column that has a measure.
func matchOf(r *Result, findings []Finding, a, b int) match {
	m := match{Title: fmt.Sprintf("Compared with %s, %s has", r.label(a), r.label(b)), Column: b}
	for _, f := range findings {
		at := slices.IndexFunc(f.Pairs, func(p Pair) bool { return p.A == a && p.B == b })
		if at < 0 || (r.crowded() && a != f.Pairs[0].A) {
			continue
		}
		p := f.Pairs[at]
		m.Lines = append(m.Lines, line{Ratio: p.Ratio, Claim: f.claim(p.Ratio), Meaning: f.meaning(p) + f.unrecovered(r, p)})
	}
	return m
}

func (m Measure) claim(q Ratio) string {
	return fmt.Sprintf("%s times the %s%s", multiple(q.Value), m.Name, q.interval())
}

// interval returns the interval in parentheses after a blank, or "" if there is none.
func (q Ratio) interval() string {
	if !q.hasInterval() {
		return ""
	}
	return fmt.Sprintf(" (%s to %s)", multiple(q.Low), multiple(q.High))
}

// meaning says whether a pair differs, and otherwise by how much it could.
func (m Measure) meaning(p Pair) string {
	switch {
	case !p.hasInterval():
		return "no interval from " + phrase.Plural(p.Rounds, "round")
	case p.leans():
		return fmt.Sprintf("not certain, but %s by a factor of %s or more in all %d rounds; at most %s",
			m.direction(p.Ratio), multiple(p.Consistent), p.Rounds, p.amount())
	case m.couldMatter(p):
		return "no clear difference; at most " + p.amount()
	case !p.decided():
		return "no clear difference; at most " + p.amount() + ", too little to choose by"
	case !m.matters(p.Base, p.Value):
		return m.direction(p.Ratio) + ", but too little to choose by"
	default:
		return m.direction(p.Ratio)
	}
}

func (m Measure) direction(q Ratio) string {
	if m.favours(q) {
		return "better"
	}
	return "worse"
}

// unrecovered names the columns of a pair that did not recover in some trials, or is "".
func (f Finding) unrecovered(r *Result, p Pair) (text string) {
	var columns sharedTexts
	for _, c := range []int{p.A, p.B} {
		if n := r.nevers(f.Key, c); n > 0 {
			columns.add(fmt.Sprintf("%d of %s", n, phrase.Plural(f.Estimates[c].Count, "trial")), r.label(c))
		}
	}
	for _, c := range columns {
		text += fmt.Sprintf("; %s never recovered in %s, counted as %g s", enumerate(c.labels), c.text, f.limit)
	}
	return text
}

// violations names each contender that violated a guarantee.
func (r *Result) violations() (out []string) {
	for c, contender := range r.Contenders {
		if at := slices.IndexFunc(r.Faults, func(f Fault) bool { return f.Contender == c }); at >= 0 {
			f := r.Faults[at]
			out = append(out, fmt.Sprintf("%s cannot be trusted: %s (round %d, %s). Its figures do not count.", contender.Label, f.What, f.Round+1, f.During))
		}
	}
	return out
}

// basis says what the ratios rest on.
func (r *Result) basis() (out []string) {
	if r.hasWorkload() {
		out = append(out, fmt.Sprintf("Workload: %v.", r.Workload))
	}
	if !r.Distance.IsZero() {
		out = append(out, fmt.Sprintf("Measured with %v.", r.Distance))
	}
	return append(out, fmt.Sprintf("The intervals of the ratios hold all together with %g %% confidence.", 100*(1-errorRate)))
}

// text returns the summary in paragraphs. heading is the format of a heading, and bullet begins the lines below one.
func (s summary) text(heading, bullet string) string {
	var b strings.Builder
	for _, doubt := range slices.Concat(s.Violations, s.Warnings) {
		fmt.Fprintf(&b, heading, doubt)
	}
	paragraphs := []string{b.String()}
	for _, m := range s.Matches {
		var list strings.Builder
		fmt.Fprintf(&list, heading, m.Title+":")
		for _, l := range m.Lines {
			fmt.Fprintf(&list, "%s%s: %s\n", bullet, l.Claim, l.Meaning)
		}
		paragraphs = append(paragraphs, list.String())
	}
	paragraphs = append(paragraphs, strings.Join(s.Basis, "\n"),
		fmt.Sprintf(heading, "Recommendation:")+bullet+strings.Join(s.Recommendation, "\n"+bullet))
	for i := range paragraphs {
		paragraphs[i] = strings.TrimSpace(paragraphs[i])
	}
	return strings.TrimSpace(strings.Join(paragraphs, "\n\n")) + "\n"
}
