// Package commithealth has the one signal that says whether a consensus log commits. It goes by what a node applies, so it works
// for any backend. Each node keeps a [Tracker] for each of its logs. Health, consensus status, the console and the metrics
// show their states.
package commithealth

import (
	"maps"
	"slices"
)

// State says whether a log commits. It is empty for a node of the previous release.
type State string

// The states of a log.
const (
	Committing State = "committing"
	// NoLeader means that the node knows no leader, or has applied nothing of its term. That may be the node's own fault.
	NoLeader State = "no_leader"
	// NoCommits means that the log has leaders, but their proposals are not committed.
	NoCommits State = "no_commits"
)

// Logs holds the states of a node's logs, or of a cluster's.
type Logs struct {
	Metadata State `json:"metadata,omitempty"`
	// Loglets holds those that have partitions, by id.
	Loglets map[uint64]State `json:"loglets,omitempty"`
}

// Add combines the states on another node with these.
func (l *Logs) Add(node Logs) {
	l.Metadata = combine(l.Metadata, node.Metadata)
	for id, state := range node.Loglets {
		if l.Loglets == nil {
			l.Loglets = map[uint64]State{}
		}
		l.Loglets[id] = combine(l.Loglets[id], state)
	}
}

// combine believes any node that reports NoCommits, because only the leader knows of its proposals. It believes NoLeader only
// if all report it.
func combine(a, b State) State {
	for _, state := range []State{NoCommits, Committing, NoLeader} {
		if a == state || b == state {
			return state
		}
	}
	return ""
}

// LogletsIn returns the ids of the loglets in a state, in ascending order.
func (l Logs) LogletsIn(state State) []uint64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l.Loglets)), func(id uint64) bool { return l.Loglets[id] != state })
}

// Problem continues a sentence that begins with the log's name. It is empty unless the state is a failure.
func (s State) Problem() string {
	switch s {
	case NoLeader:
		return "has no leader"
	case NoCommits:
		return "elects leaders, but commits nothing"
	default:
		return ""
	}
}
