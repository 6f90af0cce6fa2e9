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
	for _, warning := range r.allWarnings() {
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

// allWarnings returns the warnings of the run, and one for each contender whose topic fell back.
func (r *Result) allWarnings() []string {
	out := slices.Clone(r.Warnings)
	for c, contender := range r.Contenders {
		if first, ok := r.firstFallback(c); ok {
			out = append(out, fmt.Sprintf("a topic on %s fell back to in-sync replicas, first in round %d: %s; the ratios leave out those rounds",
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
		m.Lines = append(m.Lines, line{Ratio: p.Ratio, Claim: f.claim(p.Ratio), Meaning: f.explanation(r, p)})
	}
	return m
}

// explanation returns what follows the claim about a pair.
func (f Finding) explanation(r *Result, p Pair) string {
	if p.isVoid() {
		return strings.Join(f.unrecovered(r, p), "; ")
	}
	parts := []string{f.meaning(p)}
	for _, never := range f.unrecovered(r, p) {
		parts = append(parts, fmt.Sprintf("%s, counted as %g s", never, f.limit))
	}
	return strings.Join(parts, "; ")
}

func (m Measure) claim(q Ratio) string {
	if q.isVoid() {
		return "no ratio for the " + m.Name
	}
	return fmt.Sprintf("%s times the %s%s", multiple(q.Value), m.Name, q.interval())
}

// interval returns the interval in parentheses after a blank, or "" if there is none.
func (q Ratio) interval() string {
	switch {
	case !q.hasInterval():
		return ""
	case q.unknownDividend:
		return fmt.Sprintf(" (%s or more)", multiple(q.Low))
	case q.unknownDivisor:
		return fmt.Sprintf(" (%s or less)", multiple(q.High))
	default:
		return fmt.Sprintf(" (%s to %s)", multiple(q.Low), multiple(q.High))
	}
}

// meaning says whether a pair differs, and otherwise by how much it could.
func (m Measure) meaning(p Pair) string {
	switch {
	case !p.hasInterval():
		return "no interval from " + phrase.Plural(p.Rounds, "round")
	case p.leans():
		return fmt.Sprintf("not certain, but %s by a factor of %s or more in all %d rounds; %s",
			m.direction(p.Ratio), multiple(p.Consistent), p.Rounds, p.atMost())
	case m.couldMatter(p):
		return "no clear difference; " + p.atMost()
	case !p.decided():
		return "no clear difference; " + m.tooLittle(p) + ", too little to choose by"
	case !m.matters(p.Base, p.Value):
		return m.direction(p.Ratio) + ", but too little to choose by"
	default:
		return m.direction(p.Ratio)
	}
}

// tooLittle bounds a difference that cannot matter. A large ratio of short times is given as a time.
func (m Measure) tooLittle(p Pair) string {
	if p.bound() >= negligible {
		return fmt.Sprintf("it is under %g %s either way", m.least, m.Unit)
	}
	return p.atMost()
}

func (m Measure) direction(q Ratio) string {
	if m.favours(q) {
		return "better"
	}
	return "worse"
}

// unrecovered names the columns of a pair that did not recover in some trials.
func (f Finding) unrecovered(r *Result, p Pair) (out []string) {
	var columns sharedTexts
	for _, c := range []int{p.A, p.B} {
		if n := r.nevers(f.Key, c); n > 0 {
			columns.add(fmt.Sprintf("%d of %s", n, phrase.Plural(f.Estimates[c].Count, "trial")), r.label(c))
		}
	}
	for _, c := range columns {
		out = append(out, fmt.Sprintf("%s never recovered in %s", enumerate(c.labels), c.text))
	}
	return out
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
