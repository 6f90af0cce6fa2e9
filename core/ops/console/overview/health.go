package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
	"github.com/quorate/quorate/core/adminclient/health"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/ops/console/frame"
	"github.com/quorate/quorate/protocol/adminrpc"
)

// shownProblems is how many problems of one rule the page lists.
const shownProblems = 3

// fullDisk is the share of a disk, in percent, from which the page warns.
const fullDisk = 90

// verdict is the cluster's health in words. The zero value means that it is not known.
type verdict struct {
	Tone, Title, Text string
	Causes            []diagnosis.Cause
	// MoreCauses counts those that are not listed.
	MoreCauses int
	Findings   []finding // brokers before the effects of their absence
	Warnings   []finding // folded away, because Findings has failures
	// Unchecked has the reasons why rules could not be checked in full.
	Unchecked []string
	Backend   string // of the metadata log

	report health.Report
}

type finding struct {
	Rule, Tone, Title string
	Problems          []string
	More              int  // problems that are not listed
	whole             bool // the person may describe the cluster
}

const (
	brokersRule = "brokers-unfenced"
	disksRule   = "disks" // the console's own
)

// Page returns the address of the page that shows what the finding is about.
func (f finding) Page() string {
	switch f.Rule {
	case brokersRule, disksRule, health.SpaceRule:
		return "./#brokers"
	case "no-offline-partitions", "min-isr", "full-isr":
		return "topics?internal=1&sort=state"
	}
	if !f.whole {
		return f.List()
	}
	switch f.Rule {
	case "metadata-leader", "metadata-voters", "metadata-learners", "config-reloaded", "backend-switch", "loglet-leaders", "loglet-members", "topic-backends":
		return "consensus"
	case "mirrors-following":
		return "mirrors"
	}
	return f.List()
}

// List returns the address of the page with all the finding's problems.
func (f finding) List() string {
	if f.Rule == disksRule {
		return "./?sort=-disk#brokers"
	}
	return frame.Only("problems", f.Rule)
}

// rank puts a broker that is down first, because most other findings follow from it.
func (f finding) rank() int {
	switch {
	case f.Rule == brokersRule:
		return 0
	case f.Tone == "bad":
		return 1
	}
	return 2
}

// titles says what the failure of each rule of package health means.
func titles() map[string]string {
	return map[string]string{
		"logs-agree":            "A backend gave its replicas different entries",
		"metadata-leader":       "Metadata cannot change",
		"metadata-voters":       "The metadata quorum is at risk",
		brokersRule:             "Brokers are down",
		"no-offline-partitions": "Partitions are offline",
		"min-isr":               "Partitions refuse acks=all",
		"full-isr":              "Replicas are out of sync",
		"loglet-leaders":        "Consensus topics commit nothing",
		health.NodesRule:        "Nodes are half broken",
		"metadata-learners":     "Metadata replicas do not vote",
		"preferred-leaders":     "Leaders are not the preferred ones",
		"same-authorization":    "Logins are not needed everywhere",
		"settings-agreed":       "Config files disagree",
		"clocks-agree":          "Clocks are wrong or unconfirmed",
		"same-version":          "Versions differ",
		"feature-level":         "An upgrade is not finished",
		"config-reloaded":       "A changed config file is not in effect",
		"backend-switch":        "The backend is being switched",
		"loglet-members":        "Replicas of consensus topics are behind",
		"topic-backends":        "Backends for topics fail",
		"topic-replication":     "Topics are changing their replication",
		health.SpaceRule:        "Disk space is running out",
		health.PlacementRule:    "Topics cannot be created",
		"single-copies":         "Records have only one copy",
		"rack-loss":             "The loss of a rack would stop writes",
		"no-damage":             "Records are damaged",
		"mirrors-following":     "Mirrors do not follow their source",
		"nothing-aside":         "Records were set aside",
		"object-store":          "The object store needs attention",
		"tiered-uploads":        "Uploads are late or failing",
		"dead-letters":          "Dead letters cannot be written",
		"transactions-known":    "Forgotten transactions were aborted",
	}
}

// isShown reports whether a rule has found problems for the person, who may describe the metadata log only if whole is set.
func isShown(f health.Finding, whole bool) bool {
	return f.State != health.OK && !f.OnlyUnchecked() && (whole || !strings.HasPrefix(f.Rule, "metadata-"))
}

func inWords(report health.Report, whole bool) verdict {
	v := verdict{Tone: "ok", Title: "The cluster is healthy", Text: "Every broker is up, and every partition has a leader and all its replicas in sync."}
	every := "Every partition"
	if !whole {
		every += " that you may see"
		v.Title, v.Text = "Your topics are healthy", "Every broker is up, and every partition that you may see has a leader and all its replicas in sync."
	}
	if report.Log != nil {
		v.Backend = humanize.Backend(report.Log.Backend, report.Log.Plugin)
	}
	folded := diagnosis.Folded(report.Causes)
	v.report, v.Causes = report, folded[:min(len(folded), shownProblems)]
	v.MoreCauses = len(folded) - len(v.Causes)
	failed, halfBroken, unsure := map[string]bool{}, false, false
	for _, f := range report.Findings {
		// A person who may not describe the cluster gets a verdict on their topics, which claims no more.
		if f.Unchecked != "" && f.Unchecked != health.NeedsPermission {
			unsure = unsure || f.State != health.OK
			if !slices.Contains(v.Unchecked, f.Unchecked) {
				v.Unchecked = append(v.Unchecked, f.Unchecked)
			}
		}
		if f.Rule == health.NodesRule { // the causes say the same
			halfBroken = isShown(f, whole)
			continue
		}
		if !isShown(f, whole) {
			continue
		}
		shown := min(len(f.Problems), shownProblems)
		row := finding{Rule: f.Rule, Tone: "warn", Title: cmp.Or(titles()[f.Rule], f.Rule), Problems: f.Problems[:shown], More: len(f.Problems) - shown, whole: whole}
		if f.Rule == brokersRule && len(report.Running) > 0 {
			row.Title = "Brokers are fenced"
		}
		if f.State == health.Failed {
			row.Tone, failed[f.Rule] = "bad", true
		}
		v.Findings = append(v.Findings, row)
	}
	slices.SortStableFunc(v.Findings, frame.By(finding.rank))
	if n := len(failed); n > 0 {
		v.Findings, v.Warnings = v.Findings[:n:n], v.Findings[n:]
	}
	switch {
	case isCutOff(report):
		v.Tone, v.Title, v.Text = "bad", "This node is cut off", "The rest of the cluster may be working. The figures below may be out of date; open the console of another node."
	case failed["metadata-leader"] && report.Logs.Metadata == commithealth.NoCommits:
		v.Tone, v.Title, v.Text = "bad", "The metadata log commits nothing", "It elects leaders, but topics and their leaders cannot change. The figures below may be out of date."
	case failed["metadata-leader"]:
		v.Tone, v.Title, v.Text = "bad", "The cluster has no leader", "No leader can be elected for a partition until a majority of the voters is back. The figures below may be out of date."
	case failed[health.SpaceRule] && !failed["no-offline-partitions"]:
		v.Tone, v.Title, v.Text = "bad", "A disk is full", "Partitions that depend on it refuse records until space is freed. Consumers continue."
	case failed["no-offline-partitions"] || failed["min-isr"] || failed["loglet-leaders"]:
		v.Tone, v.Title, v.Text = "bad", "Some partitions are unavailable", "Their producers or consumers get errors."
	case failed["logs-agree"] || failed["no-damage"] || failed[health.PlacementRule] || halfBroken || len(failed) > 0 && unsure:
		v.Tone, v.Title, v.Text = "warn", "The cluster is degraded", "Some producers or consumers may be affected."
	case len(failed) > 0:
		v.Tone, v.Title, v.Text = "warn", "The cluster is degraded", every+" has a leader, but a further failure could change that."
	case unsure:
		v.Tone, v.Title, v.Text = "warn", "The cluster’s health is only partly known", "No failure was found, but not everything could be checked."
	case len(v.Findings) > 0:
		v.Text = every + " has a leader and all its replicas in sync, but there are warnings."
	}
	return v
}

// isCutOff reports whether the node that serves the page reaches no other. No other can then name its address.
func isCutOff(report health.Report) bool {
	return slices.ContainsFunc(report.Causes, func(c diagnosis.Cause) bool { return c.Kind == diagnosis.Isolated && c.Address == "" })
}

// warnOfDisks adds a finding for the disks that are nearly full, unless health.SpaceRule names them. That rule
// does not count the files of other programs.
func (v *verdict) warnOfDisks(brokers []broker) {
	full := finding{Rule: disksRule, Tone: "warn", Title: "Disks are nearly full"}
	for _, b := range brokers {
		switch {
		case b.Used() < fullDisk:
		case slices.ContainsFunc(v.report.Storage, func(r adminrpc.Report) bool { return r.Broker == b.ID && r.Space.Low() }):
		case len(full.Problems) == shownProblems:
			full.More++
		default:
			full.Problems = append(full.Problems, fmt.Sprintf("broker %d has %s free", b.ID, frame.FormatBytes(b.Disk.Free)))
		}
	}
	if len(full.Problems) > 0 {
		v.Findings = append(v.Findings, full)
	}
	if v.Tone == "ok" && slices.ContainsFunc(v.Findings, func(f finding) bool { return f.Rule == disksRule || f.Rule == health.SpaceRule }) {
		v.Tone, v.Text = "warn", "Disk space is running out."
	}
}
