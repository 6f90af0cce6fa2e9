package conformance

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Text returns the human-readable report: rules, findings and measurements. Its last line is the verdict.
func (r *Report) Text() string { return r.body() + "\n" + r.Verdict() + "\n" }

func (r *Report) body() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s, %s, level %d, seed %d\n\n", r.Backend, r.Version, r.Front, r.Level, r.Seed)
	for _, rule := range r.Rules() {
		fmt.Fprintf(&b, "%-15s  %s\n", rule.Rule, rule.Verdict())
	}
	if seen := r.Carried(); seen != (Carried{}) && !r.Partial {
		fmt.Fprintf(&b, "\n%-15s  %-10s  %s\n", "capacity", "declared", "observed")
		for _, l := range Loads(r.Limits, seen) {
			fmt.Fprintf(&b, "%-15s  %-10s  %s\n", l.What, l.Limit, l.Seen)
		}
		fmt.Fprintf(&b, "%-15s  %-10s  not judged\n", "witnesses", witnesses(r.Capabilities))
	}
	if names := r.notOffered(); len(names) > 0 && !r.Partial {
		fmt.Fprintf(&b, "\nnot offered: %s\n", strings.Join(names, ", "))
	}
	if len(r.Results) > 0 {
		b.WriteByte('\n')
	}
	if r.unfitForTopics == "" {
		for _, rule := range r.TopicRules() {
			fmt.Fprintf(&b, "%-15s  %s\n", rule.Rule, rule.Verdict())
		}
	}
	fmt.Fprintf(&b, "can carry topics: %s\n", r.CarriesTopics())
	if r.Hopeless {
		b.WriteString("\nNo leader ever became ready, so the run ended early. Begin with --only 4 -v.\n")
	}
	all := slices.Concat(r.Results, r.TopicResults)
	if slices.ContainsFunc(all, func(one Result) bool { return one.Skipped == noStart }) {
		b.WriteString("\nThe plugin did not start, so the run ended early. The failed case shows why.\n")
	}
	cutShort := slices.ContainsFunc(all, func(one Result) bool { return one.Skipped == afterCrash })
	for _, one := range all {
		if one.crashed && cutShort {
			fmt.Fprintf(&b, "\nThe plugin crashed, so the run ended early. --skip %q runs the other cases.\n", one.Case)
		}
		if one.Failed() && !one.told {
			fmt.Fprintf(&b, "\n%s, seed %d\n%s", one.Case, r.Seed, one.Details())
		}
		if len(one.Figures) > 0 {
			fmt.Fprintf(&b, "\n%s:", one.Case)
			for _, name := range slices.Sorted(maps.Keys(one.Figures)) {
				fmt.Fprintf(&b, " %s %.2f", name, one.Figures[name])
			}
			b.WriteByte('\n')
		}
	}
	if stated := stateRules(brokenRules(all)); len(stated) > 0 {
		fmt.Fprintf(&b, "\nThe backend breaks\n  - %s\n", strings.Join(stated, "\n  - "))
	}
	if r.Incomplete() || (r.Passed() && !r.Partial) {
		fmt.Fprintf(&b, "\nThis run does not show\n  - %s\n", strings.Join(r.NotShown(), "\n  - "))
	}
	return b.String()
}

// Summary returns the rules and measurements, without the findings that [Result.Details] covers and without the verdict.
func (r *Report) Summary() string {
	short := *r
	short.Results, short.TopicResults = nil, nil
	for _, one := range slices.Concat(r.Results, r.TopicResults) {
		one.told = true
		short.Add(one)
	}
	return short.body()
}

// Details returns the text that follows a case's Line: its findings, the rules that they break, the plugins' last
// errors, the timeline, and the command that repeats it.
func (r Result) Details() string {
	var b strings.Builder
	for _, f := range r.Findings {
		fmt.Fprintf(&b, "    %s: %s\n", f.Rule, strings.ReplaceAll(f.What, "\n", "\n      "))
	}
	for _, line := range stateRules(r.BrokenRules()) {
		fmt.Fprintf(&b, "    %s\n", line)
	}
	for _, line := range r.LastWords {
		fmt.Fprintf(&b, "    stderr of %s\n", strings.ReplaceAll(line, "\n", "\n      "))
	}
	if len(r.Timeline) > 0 {
		b.WriteString("    timeline:\n")
	}
	for _, e := range r.Timeline {
		fmt.Fprintf(&b, "    %s\n", e)
	}
	if r.Repeat != "" {
		fmt.Fprintf(&b, "    repeat it: %s\n", r.Repeat)
	}
	return b.String()
}

// Line formats a result as one line.
func (r Result) Line() string {
	verdict := "ok"
	switch {
	case r.NotApplicable():
		verdict = r.Skipped
	case r.Skipped != "":
		verdict = "not run: " + r.Skipped
	case r.Failed() && r.Case.Topics:
		verdict = "cannot carry topics: " + r.failure()
	case r.Failed():
		verdict = "FAILED: " + r.failure()
	}
	return fmt.Sprintf("%-46s %7s  %s", r.Case, r.Duration.Round(10*time.Millisecond), verdict)
}
