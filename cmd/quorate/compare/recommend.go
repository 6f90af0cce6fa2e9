package compare

import (
	"fmt"
	"slices"
	"strings"
)

// recommend returns two or three sentences: one for each choice that the run informs, and the main reservation.
func recommend(r *Result, findings []Finding) (out []string) {
	for _, topics := range []bool{false, true} {
		if c := choiceOf(r, findings, topics); len(c.columns) > 0 {
			out = append(out, c.sentence())
		}
	}
	if len(out) == 0 {
		out = append(out, "This run has no figure for two contenders, so it cannot choose.")
	}
	return append(out, reservation(r, findings))
}

// choice is one of a user's two decisions: what keeps the metadata, or what replicates topics.
type choice struct {
	result   *Result
	subject  string
	findings []Finding
	columns  []int // those that were compared
}

func choiceOf(r *Result, findings []Finding, topics bool) choice {
	c := choice{result: r, subject: "the metadata"}
	if topics {
		c.subject = "topics"
	}
	for _, f := range findings {
		if onTopics(f.Topic) != topics {
			continue
		}
		c.findings = append(c.findings, f)
		for _, p := range f.Pairs {
			c.columns = append(c.columns, p.A, p.B)
		}
	}
	slices.Sort(c.columns)
	c.columns = slices.Compact(c.columns)
	return c
}

func (c choice) sentence() string {
	candidates := c.candidates()
	rivals := candidates
	if len(candidates) == 1 {
		rivals = c.columns
	}
	var reasons sharedTexts
	var labels []string
	for _, column := range candidates {
		labels = append(labels, c.result.label(column))
		if why := c.reasons(column, rivals); why != "" {
			reasons.add(why, c.result.label(column))
		}
	}
	var clauses []string
	for _, why := range reasons {
		clauses = append(clauses, join(why.labels, "or")+" for "+why.text)
	}
	switch {
	case len(clauses) > 0:
		return fmt.Sprintf("For %s, choose %s.", c.subject, strings.Join(clauses, "; or "))
	case c.isVague(candidates):
		return fmt.Sprintf("For %s, this run is too short to choose between %s.", c.subject, enumerate(labels))
	case len(labels) == 2:
		return fmt.Sprintf("For %s, either %s will do.", c.subject, join(labels, "or"))
	default:
		return fmt.Sprintf("For %s, any of %s will do.", c.subject, enumerate(labels))
	}
}

// candidates returns the columns that remain if each is dropped that loses to another and leads it in nothing.
func (c choice) candidates() []int {
	isBehind := func(column, other int) bool {
		loses := slices.ContainsFunc(c.findings, func(f Finding) bool { return f.beats(other, column) })
		return loses && !slices.ContainsFunc(c.findings, func(f Finding) bool { return f.leads(column, other) })
	}
	left := slices.DeleteFunc(slices.Clone(c.columns), func(column int) bool {
		return slices.ContainsFunc(c.columns, func(other int) bool { return isBehind(column, other) })
	})
	if len(left) == 0 { // they beat each other in a circle
		return c.columns
	}
	return left
}

// reasons names the first measures in which a column loses to no rival, and leads one that is clearly beaten. So of two
// similar columns, both are named even if the lead of only one is proven.
func (c choice) reasons(column int, rivals []int) string {
	const most = 3
	var all []string
	for _, f := range c.findings {
		isBeaten := func(loser int) bool {
			return slices.ContainsFunc(rivals, func(rival int) bool { return f.beats(rival, loser) })
		}
		wins := slices.ContainsFunc(rivals, func(rival int) bool { return f.leads(column, rival) && isBeaten(rival) })
		if wins && !isBeaten(column) {
			all = append(all, f.Better)
		}
	}
	if len(all) == 0 {
		return ""
	}
	if len(all) > most {
		all = append(all[:most], "more")
	}
	return enumerate(all)
}

// isVague reports whether the lack of a clear difference among some columns says little: one of them leans ahead, or
// most of their intervals allow a twofold difference.
func (c choice) isVague(columns []int) bool {
	pairs, wide := 0, 0
	for _, f := range c.findings {
		for _, p := range f.Pairs {
			if !slices.Contains(columns, p.A) || !slices.Contains(columns, p.B) {
				continue
			}
			if p.leans() && f.matters(p.Base, p.Value) {
				return true
			}
			pairs++
			if p.bound() > 2 && f.couldMatter(p) {
				wide++
			}
		}
	}
	return 2*wide > pairs
}

// couldMatter reports whether a pair is undecided, and its interval allows a difference that matters.
func (m Measure) couldMatter(p Pair) bool {
	return !p.decided() && (m.matters(p.Base, p.Low) || m.matters(p.Base, p.High))
}

// reservation returns what most limits the recommendation, and what to do about it.
func reservation(r *Result, findings []Finding) string {
	var untrusted []string
	for c, contender := range r.Contenders {
		if r.broken(c) {
			untrusted = append(untrusted, contender.Label)
		}
	}
	f, p, open := leastCertain(findings)
	again := fmt.Sprintf("--only %s --rounds %d", shortName(f.Topic), max(fullRounds, 2*p.Rounds))
	switch {
	case len(untrusted) > 0:
		return fmt.Sprintf("Do not use %s, which lost or changed data.", join(untrusted, "or"))
	case r.Machine.wasDisturbed():
		return "The machine was not idle, so repeat the run before you rely on this."
	case r.Machine.Disk == inMemory:
		return "The data was in memory, so repeat the run on a disk before you rely on this."
	case !open:
		return "This holds for the machine and the load of this run."
	case !p.hasInterval():
		return fmt.Sprintf("The %s has too few rounds for an interval; measure it with %s.", f.Name, again)
	default:
		return fmt.Sprintf("The %s could still differ by %s; to narrow that, measure with %s.", f.Name, p.amount(), again)
	}
}

// leastCertain returns the undecided pair with the widest interval among those that could matter.
func leastCertain(findings []Finding) (finding Finding, pair Pair, found bool) {
	for _, f := range findings {
		for _, p := range f.Pairs {
			if f.couldMatter(p) && (!found || p.bound() > pair.bound()) {
				finding, pair, found = f, p, true
			}
		}
	}
	return finding, pair, found
}

// shortName returns the name by which --only knows a question.
func shortName(question string) string {
	for name, q := range Questions {
		if q == question {
			return name
		}
	}
	return ""
}
