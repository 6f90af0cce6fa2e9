package conformance

import (
	"fmt"
)

// Version is the version of the kit. It grows when the kit finds a kind of mistake that it did not find before. Version 2
// attacks the algorithm; version 3 damages every file and fails real syncs; version 4 finds leaders that lose their terms
// under load; version 5 measures the time limits. The certificates of version 1 name no version.
const Version = 5

// Verdict returns the outcome of the run in one line.
func (r *Report) Verdict() string {
	level := fmt.Sprint("level ", r.Level)
	quick := ""
	if r.Quick {
		quick = " (quick)"
	}
	unset := casesWhere(r.decisive(), Result.wasNotSetUp)
	var verdict string
	switch failed := failures(r.decisive()); {
	case failed != "":
		return fmt.Sprintf("FAILED %s%s: %s", level, quick, failed)
	case len(unset) > 0:
		return fmt.Sprintf("NOT JUDGED at %s%s: %s could not be set up", level, quick, countCases(len(unset)))
	case r.Idle():
		return fmt.Sprintf("NOT JUDGED at %s%s: no case was run", level, quick)
	case r.topicsRequired && !r.CarriesTopics().Earned():
		return fmt.Sprintf("FAILED %s%s with --topics require: %s", level, quick, r.CarriesTopics().Why)
	case r.Partial:
		verdict = fmt.Sprintf("PASSED the selected cases of %s%s", level, quick)
	case r.levelReached() < r.Level:
		verdict = fmt.Sprintf("PASSED level %d%s; %s needs three replicas", r.levelReached(), quick, level)
	default:
		verdict = "PASSED " + level + quick
	}
	if evaded := casesWhere(r.decisive(), Result.wasEvaded); len(evaded) > 0 {
		verdict += fmt.Sprintf("; not judged in %s", countCases(len(evaded)))
	}
	return verdict
}

func countCases(n int) string {
	if n == 1 {
		return "1 case"
	}
	return fmt.Sprintf("%d cases", n)
}

// levelReached returns the level of the run, or a lower one if the backend supports too few replicas for it.
func (r *Report) levelReached() int {
	level := r.Level
	for _, one := range r.Results {
		if one.Skipped != "" && one.Case.Nodes > r.Members {
			level = min(level, one.Case.Level-1)
		}
	}
	return level
}

// NotShown lists what this run does not show, although it has found nothing. Each item continues the words "it does not
// show".
func (r *Report) NotShown() []string {
	list := r.beyondTheLevel()
	if why := r.withoutLink(); why != "" {
		list = append(list, why)
	}
	for _, one := range r.Results {
		missedAttack := one.Case.Number == attackNumber && one.Skipped != "" && !one.NotApplicable() && r.levelReached() >= 2
		if missedAttack || one.wasEvaded() || (one.wasNotSetUp() && one.Skipped != noLink) {
			list = append(list, fmt.Sprintf("that the backend passes %q: %s", one.Case, one.Skipped))
		}
	}
	for _, rule := range r.Rules() {
		for _, t := range rule.Times {
			if t.late() && len(rule.Broken) == 0 {
				list = append(list, fmt.Sprintf("that the backend keeps the time limit of %s: %s, which a busy machine may explain", t.Rule, t))
			}
		}
	}
	return list
}

// beyondTheLevel lists what no run of this level and form shows.
func (r *Report) beyondTheLevel() []string {
	level := r.levelReached()
	if level < 2 {
		return []string{"anything about replication or elections: level 1 runs one replica"}
	}
	list := []string{
		"that the algorithm is safe: the kit sets up a few known situations with three or four voters, and does not search the orders of messages",
		"that reads are safe when clocks run at different speeds",
	}
	if r.onStore() {
		list[0] = "that the store keeps what it has committed through crashes, power cuts and failovers, or frees its disk space: " + storesDisks
		list = append(list, "that reads never come from a cache or a standby: the driver's test looks for that")
	}
	if level < 3 {
		list = append(list, "that commits, reads and membership changes are safe under partitions and frozen processes: that takes level 3")
	}
	if r.Quick {
		list = append(list, "what only the full form finds: --quick repeats each fault a few times at most")
	}
	return list
}
