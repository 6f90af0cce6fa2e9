package compare

import (
	"fmt"
	"slices"
	"strings"
)

// recommend returns a sentence for each choice that the run informs, and then its doubts or else its main reservation.
func recommend(r *Result, findings []Finding) (out []string) {
	for _, topics := range []bool{false, true} {
		if c := choiceOf(r, findings, topics); len(c.columns) > 0 {
			out = append(out, c.sentence())
		}
	}
	if len(out) == 0 {
		out = append(out, "This run has no figure for two contenders, so it cannot choose.")
	}
	if all := doubts(r); len(all) > 0 {
		return append(out, all...)
	}
	return append(out, r.reservation(findings))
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
	rivals, findings := candidates, c.findings
	if len(candidates) == 1 {
		rivals, findings = c.columns, c.strengthsOf(candidates[0])
	}
	var reasons sharedTexts
	var labels []string
	for _, column := range candidates {
		labels = append(labels, c.result.label(column))
		if why := reasonsFor(column, rivals, findings); why != "" {
			reasons.add(why, c.result.label(column))
		}
	}
	var clauses []string
	for _, why := range reasons {
		clauses = append(clauses, join(why.labels, "or")+" for "+why.text)
	}
	var advice string
	switch {
	case len(clauses) > 0:
		advice = "choose " + strings.Join(clauses, "; or ")
	case c.isVague(candidates):
		advice = "this run is too short to choose between " + enumerate(labels)
	case len(labels) == 2:
		advice = fmt.Sprintf("either %s will do", join(labels, "or"))
	default:
		advice = fmt.Sprintf("any of %s will do", enumerate(labels))
	}
	caveats := c.unrecovered()
	if c.lacksOutages() {
		caveats = append(caveats, "outages were not measured")
	}
	if len(caveats) > 0 {
		advice += " (" + strings.Join(caveats, "; ") + ")"
	}
	return fmt.Sprintf("For %s, %s.", c.subject, advice)
}

// lacksOutages reports whether --only or --skip has left the choice for the metadata with speeds alone.
func (c choice) lacksOutages() bool {
	has := func(question string) bool {
		return slices.ContainsFunc(c.findings, func(f Finding) bool { return f.Topic == question })
	}
	return has(commits) && !has(outages)
}

// unrecovered returns clauses that name the columns which did not recover in some trial.
func (c choice) unrecovered() (clauses []string) {
	var measures sharedTexts // by the columns that did not recover in them
	for _, f := range c.findings {
		var labels []string
		for _, column := range c.columns {
			if c.result.nevers(f.Key, column) > 0 {
				labels = append(labels, c.result.label(column))
			}
		}
		if len(labels) > 0 && f.Name != "" {
			measures.add(enumerate(labels), "the "+f.Name)
		}
	}
	for _, m := range measures {
		clauses = append(clauses, fmt.Sprintf("%s did not always recover: see %s", m.text, enumerateFirst(m.labels)))
	}
	return clauses
}

// candidates returns the columns that remain if each is dropped that loses to another and leads it in nothing. One
// that alone beats a remaining column stays, because the reader would otherwise not learn of that trade.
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
	return slices.DeleteFunc(slices.Clone(c.columns), func(column int) bool {
		return !slices.Contains(left, column) && !c.winsAlone(column, left)
	})
}

// winsAlone reports whether a column clearly beats one of the others, in a measure in which none of them does that.
func (c choice) winsAlone(column int, others []int) bool {
	for _, f := range c.findings {
		for _, loser := range others {
			shared := slices.ContainsFunc(others, func(other int) bool { return f.beats(other, loser) })
			if f.beats(column, loser) && !shared {
				return true
			}
		}
	}
	return false
}

// strengthsOf returns the findings in which no column is ahead of a sole candidate. A reader takes its reasons to hold
// against all others. Without such a reason, it returns all findings.
func (c choice) strengthsOf(column int) []Finding {
	strengths := slices.DeleteFunc(slices.Clone(c.findings), func(f Finding) bool {
		return slices.ContainsFunc(c.columns, func(other int) bool { return f.isAhead(other, column) })
	})
	if reasonsFor(column, c.columns, strengths) == "" {
		return c.findings
	}
	return strengths
}

// reasonsFor names the first measures in which a column loses to no rival, and leads one that is clearly beaten. So of two
// similar columns, both are named even if the lead of only one is proven.
func reasonsFor(column int, rivals []int, findings []Finding) string {
	var all []string
	for _, f := range findings {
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
	return enumerateFirst(all)
}

// isVague reports whether the lack of a clear difference among some columns says little: one of them leans ahead, or
// most of their differences are vague.
func (c choice) isVague(columns []int) bool {
	pairs, wide := 0, 0
	for _, f := range c.findings {
		for _, p := range f.Pairs {
			if !slices.Contains(columns, p.A) || !slices.Contains(columns, p.B) {
				continue
			}
			if p.leans() && f.matters(p.Difference) {
				return true
			}
			pairs++
			if f.isOpen(p) {
				wide++
			}
		}
	}
	return 2*wide > pairs
}

// isOpen reports whether a pair is vague, and more rounds could change that.
func (m Measure) isOpen(p Pair) bool { return !p.isVoid() && m.isVague(p.Difference) }

// doubts returns a sentence for each reason not to rely on the recommendation. None may hide another, because each has
// its own remedy.
func doubts(r *Result) (out []string) {
	about := func(format string, labels []string) {
		if len(labels) > 0 {
			out = append(out, fmt.Sprintf(format, join(labels, "or")))
		}
	}
	var untrusted, fellBack, behind []string
	for c := range r.columns(records) {
		if r.broken(c) {
			untrusted = append(untrusted, r.label(c))
		}
		if _, ok := r.firstFallback(c); ok {
			fellBack = append(fellBack, r.label(c))
		}
		if slices.Contains(r.Warnings, r.backlogWarning(c)) {
			behind = append(behind, r.label(c))
		}
	}
	about("Do not use %s, which lost or changed data.", untrusted)
	d := r.durability()
	if d.differs() {
		about("Do not choose %s for speed: without a sync for every commit, a power failure can lose data.", d.lax)
	}
	about("Before you choose %s, check with `quorate plugin verify` that every commit is synced.", d.unknown)
	about("Before you choose %s for topics, find out why a topic fell back to in-sync replicas.", fellBack)
	about("The latency of %s includes a backlog, so repeat the run with a lower --rate before you choose by latency.", behind)
	switch {
	case r.Machine.wasDisturbed():
		out = append(out, "The machine was not idle, so repeat the run before you rely on this.")
	case r.Machine.Disk == inMemory:
		out = append(out, "The data was in memory, so repeat the run on a disk before you rely on this.")
	}
	return out
}

// reservation returns what most limits the recommendation of a run without doubts, and what to do about it.
func (r *Result) reservation(findings []Finding) string {
	var names, questions []string
	for _, f := range findings {
		if slices.ContainsFunc(f.Pairs, f.isOpen) {
			names = append(names, "the "+f.Name)
			questions = append(questions, shortName(f.Topic))
		}
	}
	if len(names) == 0 {
		return "This holds for the hardware and the load of this run."
	}
	flags := fmt.Sprint("--rounds ", max(fullRounds, 2*r.Rounds))
	if r.Cluster == nil { // the default run measures some outages only in its first rounds
		flags = fmt.Sprintf("--only %s %s", strings.Join(slices.Compact(questions), ","), flags)
	}
	return fmt.Sprintf("To decide %s between all contenders, measure with %s.", enumerateFirst(names), flags)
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
