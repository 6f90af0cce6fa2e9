package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/view/phrase"
)

// partialVerdict returns a sentence for each figure of a partial network failure in which a backend beat another or
// never recovered. The latter is an observation, so it is reported however few rounds there were.
func partialVerdict(r *Result, findings []Finding) (out []string) {
	for _, s := range scenarios {
		var clauses []string
		for _, f := range s.findings(findings) {
			if f.Key == s.measure(shareFigure) && len(clauses) > 0 {
				continue // it would repeat what the longest wait says
			}
			if _, decided := f.lead(r); decided || len(f.nevers(r)) > 0 {
				clauses = append(clauses, f.recital(r, s))
			}
		}
		if len(clauses) > 0 {
			out = append(out, fmt.Sprintf("In the partial network failure %q, %s.", s.name, strings.Join(clauses, "; ")))
		}
	}
	return out
}

// findings returns those findings that are about the scenario.
func (s scenario) findings(all []Finding) []Finding {
	return slices.DeleteFunc(slices.Clone(all), func(f Finding) bool { return !strings.HasPrefix(f.Key, s.measure("")) })
}

// ranked returns the columns that have a finite median, the best first.
func (f Finding) ranked() (columns []int) {
	for c, e := range f.Estimates {
		if e.Count > 0 && !math.IsInf(e.Median, 1) {
			columns = append(columns, c)
		}
	}
	slices.SortStableFunc(columns, func(a, b int) int {
		if f.Higher {
			a, b = b, a
		}
		return cmp.Compare(f.Estimates[a].Median, f.Estimates[b].Median)
	})
	return columns
}

// recital says what each backend did in one figure of a scenario, the best first.
func (f Finding) recital(r *Result, s scenario) string {
	var medians sharedTexts
	for _, c := range f.ranked() {
		medians.add(f.value(f.Estimates[c].Median), r.label(c))
	}
	subject, never := "commits pause for", "never resumed commits"
	switch f.Key {
	case s.measure(shareFigure):
		subject = "the time with commits is"
	case s.measure(leadersFigure):
		subject = "the number of leader changes is"
	case s.measure(healFigure):
		subject, never = "recovery after healing takes", "never recovered after healing"
	}
	var clauses, values []string
	for _, m := range medians {
		values = append(values, m.text+" on "+enumerate(m.labels))
	}
	if len(values) > 0 {
		clauses = append(clauses, subject+" "+strings.Join(values, ", "))
	}
	for _, n := range f.nevers(r) {
		clauses = append(clauses, fmt.Sprintf("%s %s within %g s (%s)", enumerate(n.labels), never, f.limit, n.text))
	}
	return strings.Join(clauses, "; ")
}

// nevers returns the backends that did not recover in some trials, by how often that was.
func (f Finding) nevers(r *Result) (out sharedTexts) {
	for c, e := range f.Estimates {
		if n := r.nevers(f.Key, c); n > 0 {
			out.add(fmt.Sprintf("%d of %s", n, phrase.Plural(e.Count, "trial")), r.label(c))
		}
	}
	return out
}

// nevers returns the number of trials in which a column did not recover.
func (r *Result) nevers(measure string, column int) int {
	return len(r.values(measure, column, func(s Sample) bool { return s.Never }))
}

// hollow reports whether a column's lead in a measure is no merit: a backend that is stuck has few leader changes.
func (r *Result) hollow(measure string, column int) bool {
	return slices.ContainsFunc(scenarios, func(s scenario) bool {
		return measure == s.measure(leadersFigure) && r.nevers(s.measure(waitFigure), column) > 0
	})
}

// sharedTexts lists texts in the order of their first use, each with the columns that it applies to.
type sharedTexts []sharedText

type sharedText struct {
	text   string
	labels []string
}

func (s *sharedTexts) add(text, label string) {
	at := slices.IndexFunc(*s, func(t sharedText) bool { return t.text == text })
	if at < 0 {
		at, *s = len(*s), append(*s, sharedText{text: text})
	}
	(*s)[at].labels = append((*s)[at].labels, label)
}

// enumerate joins one or more words as in "a, b and c".
func enumerate(words []string) string {
	last := len(words) - 1
	if last == 0 {
		return words[0]
	}
	return strings.Join(words[:last], ", ") + " and " + words[last]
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
