package health

import (
	"slices"

	"github.com/quorate/quorate/core/adminclient/diagnosis"
)

// NodesRule reports the causes that leave a node running. Its problems repeat the texts of Report.Causes.
const NodesRule = "nodes-working"

func nodesWorking(f Facts) (problems []string) {
	for _, c := range diagnosis.Diagnose(f.Evidence) {
		if c.Kind != diagnosis.Down { // which is for the rule on brokers
			problems = append(problems, c.Text)
		}
	}
	return problems
}

// withHarm turns the warning of NodesRule into a failure if a node has stopped doing its work, or this client
// finds another node at its address. A link also looks bad for a
// moment after a restart, or on a starved machine; the rules on its effects fail if it has any.
func withHarm(found Finding, all []diagnosis.Cause, e diagnosis.Evidence) Finding {
	freshest, _ := e.Freshest()
	stalled := slices.ContainsFunc(all, func(c diagnosis.Cause) bool {
		return c.Kind == diagnosis.Disk || c.Kind == diagnosis.Stuck || c.Kind == diagnosis.Store
	})
	if found.State != OK && (stalled || len(freshest.Sidelined) > 0 || len(e.Shared) > 0) {
		found.State = Failed
	}
	return found
}

// withStoppedLogs puts the logs that are stopped before the other causes. Brokers look stuck on such a log, and the advice
// for that would mislead.
func withStoppedLogs(all []diagnosis.Cause, findings []Finding) []diagnosis.Cause {
	at := slices.IndexFunc(findings, func(f Finding) bool { return f.Rule == "logs-agree" && f.State == Failed })
	if at < 0 {
		return all
	}
	var stopped []diagnosis.Cause
	for _, text := range findings[at].Problems {
		stopped = append(stopped, diagnosis.Cause{Kind: diagnosis.Diverged, Node: -1, Text: text, Advice: "keep every node's data directory, and follow that page"})
	}
	return append(stopped, slices.DeleteFunc(all, func(c diagnosis.Cause) bool { return c.Kind == diagnosis.Stuck || c.Kind == diagnosis.Sidelined })...)
}
