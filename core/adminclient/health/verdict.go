package health

import (
	"slices"
	"strings"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/humanize"
)

const notChecked = "not checked: "

// OnlyUnchecked reports whether the finding says no more than that facts are missing.
func (f Finding) OnlyUnchecked() bool {
	return f.Unchecked != "" && (len(f.Problems) == 0 || f.Problems[0] == notChecked+f.Unchecked) ||
		f.Unchecked == NeedsPermission && strings.HasPrefix(f.Rule, "metadata-")
}

// Lines returns the problems, and then what was not checked.
func (f Finding) Lines() []string {
	if f.Unchecked == "" {
		return f.Problems
	}
	if f.OnlyUnchecked() {
		return []string{notChecked + f.Unchecked}
	}
	return append(slices.Clip(f.Problems), "not fully checked: "+f.Unchecked)
}

// Verdict sums up the report in one sentence.
func (r Report) Verdict() string {
	var failed []string
	warnings, unchecked := 0, 0
	for _, f := range r.Findings {
		if f.Unchecked != "" {
			unchecked++
		}
		switch {
		case f.OnlyUnchecked():
		case f.State == Failed:
			failed = append(failed, f.Rule)
		case f.State == Warning:
			warnings++
		}
	}
	switch {
	case slices.Contains(failed, "reachable"):
		return "The cluster's health is not known: it could not be asked."
	case slices.Equal(failed, []string{NodesRule}) && len(r.Causes) == 1 && r.Causes[0].Kind == diagnosis.Address:
		return "The cluster is not healthy: several brokers have the same address."
	case r.Logs.Metadata == commithealth.NoCommits && !slices.Contains(failed, "logs-agree"):
		return "The cluster is not healthy: the metadata log commits nothing."
	case len(failed) > 0:
		return "The cluster is not healthy: " + gravest(failed) + "."
	case !r.Healthy:
		return "The cluster's health is not known: checking it needs the permission to describe the cluster."
	case unchecked > 0:
		return "No failure was found, but " + humanize.Plural(unchecked, "rule") + " could not be checked in full" + when(warnings > 0, ", and others warn") + "."
	case warnings > 0:
		return "The cluster is healthy, with " + humanize.Plural(warnings, "warning") + "."
	}
	return "The cluster is healthy."
}

// gravest words the failure that clients notice most.
func gravest(failed []string) string {
	for _, effect := range [][2]string{
		{"logs-agree", "a log is stopped"},
		{"metadata-leader", "the metadata log has no known leader"},
		{"no-offline-partitions", "some partitions are unavailable"},
		{"loglet-leaders", "some partitions are unavailable"},
		{SpaceRule, "a disk is full"},
		{"min-isr", "some partitions refuse acks=all"},
		{"no-damage", "some records are damaged"},
		{PlacementRule, "too few brokers take new topics"},
		{NodesRule, "a node is half broken"},
		{"brokers-unfenced", "not every broker is serving"},
		{"full-isr", "some replicas are out of sync"},
	} {
		if slices.Contains(failed, effect[0]) {
			return effect[1]
		}
	}
	return "the rule " + failed[0] + " fails"
}
