// Package logletstatus describes for operators which mechanism replicates each partition, and how the loglets of
// consensus topics are doing. Brokers send a [Report] on request in a tagged field of Metadata, so it covers only the
// topics that the client may describe, and other clients never see it.
package logletstatus

import (
	"slices"

	"github.com/quorate/quorate/core/humanize"
)

// InSyncReplicas is the mechanism that needs no backend.
const InSyncReplicas = "isr"

// Report is what one broker knows.
type Report struct {
	// Topics leaves out those that only ask for in-sync replicas and have them, unless they are mirrored.
	Topics map[string]Topic `json:"topics,omitempty"`
	// Loglets are those that the topics are on or are joining, by id.
	Loglets []Loglet `json:"loglets,omitempty"`
	// Troubles is sent only to a client that may describe the cluster.
	Troubles []Trouble `json:"troubles,omitempty"`
	// Hidden is sent only to such a client too, if it asks for all topics.
	Hidden *Hidden `json:"hidden,omitempty"`
}

// Hidden counts the partitions of the topics that a client may not describe.
type Hidden struct {
	Partitions   int `json:"partitions"`
	Offline      int `json:"offline"`
	OutOfSync    int `json:"out_of_sync"`   // with a replica that is not in sync
	NotPreferred int `json:"not_preferred"` // led by another replica than the first
	Single       int `json:"single"`        // with one replica
	// Consensus and Mirrored count topics.
	Consensus int `json:"consensus_topics"`
	Mirrored  int `json:"mirrored_topics"`
}

// Topic is the replication of one topic. The zero value is a topic on in-sync replicas.
type Topic struct {
	Wanted string  `json:"wanted"` // the topic's quorate.replication
	Shares []Share `json:"shares"`
	// Mirror names the source of a mirrored topic. Such a topic wants in-sync replicas until it is promoted.
	Mirror string `json:"mirror,omitempty"`
}

// Share lists the partitions of a topic that are in the same state.
type Share struct {
	State
	Partitions []int32 `json:"partitions"` // ascending
}

// State is the replication of a partition.
type State struct {
	Now string `json:"now"` // InSyncReplicas or a backend
	// Why is empty once the partition is settled on the wanted mechanism.
	Why string `json:"why,omitempty"`
	// Loglet is the one that it is on or is joining, or 0.
	Loglet uint64 `json:"loglet,omitempty"`
}

// Mechanism returns the mechanism that the topic asks for.
func (t Topic) Mechanism() string {
	if t.Wanted == "" {
		return InSyncReplicas
	}
	return t.Wanted
}

// Of returns the state of a partition.
func (t Topic) Of(partition int32) State {
	for _, s := range t.Shares {
		if _, ok := slices.BinarySearch(s.Partitions, partition); ok {
			return s.State
		}
	}
	return State{Now: InSyncReplicas}
}

// Settled reports whether the topic asks for a mechanism, and all its partitions are settled on it.
func (t Topic) Settled(mechanism string) bool {
	return t.Mechanism() == mechanism && !slices.ContainsFunc(t.Shares, func(s Share) bool { return s.Now != mechanism || s.Why != "" })
}

// Reason is why some partitions of a topic are not settled.
type Reason struct {
	Now, Why   string
	Partitions []int32 // ascending
}

// Reasons returns each reason once, however many loglets it concerns.
func (t Topic) Reasons() (reasons []Reason) {
	for _, s := range t.Shares {
		if s.Why == "" {
			continue
		}
		at := slices.IndexFunc(reasons, func(r Reason) bool { return r.Now == s.Now && r.Why == s.Why })
		if at < 0 {
			at, reasons = len(reasons), append(reasons, Reason{Now: s.Now, Why: s.Why})
		}
		reasons[at].Partitions = append(reasons[at].Partitions, s.Partitions...)
	}
	for _, r := range reasons {
		slices.Sort(r.Partitions)
	}
	return reasons
}

// Loglet is one consensus group that replicates partitions.
type Loglet struct {
	ID      uint64 `json:"id"`
	Backend string `json:"backend"`
	// Plugin is the name that the backend's plugin reports, if that differs.
	Plugin  string   `json:"plugin,omitempty"`
	Leader  int32    `json:"leader"`  // -1 if there is none
	Members []Member `json:"members"` // the preferred leader first
	// Starting is set until all its members have come up. No partition depends on it yet.
	Starting bool `json:"starting,omitempty"`
	// Ending says why its partitions are returning to in-sync replicas.
	Ending string `json:"ending,omitempty"`
}

// Name returns what to call the loglet's backend.
func (l Loglet) Name() string { return humanize.Backend(l.Backend, l.Plugin) }

// Brokers returns the members' brokers.
func (l Loglet) Brokers() []int32 {
	ids := make([]int32, len(l.Members))
	for i, m := range l.Members {
		ids[i] = m.Broker
	}
	return ids
}

// Member is a member of a loglet, as its leader sees it.
type Member struct {
	Broker int32 `json:"broker"`
	InSync bool  `json:"in_sync"`
	// LagBytes is how much of the loglet's log it has yet to apply, and LagMillis how long ago it last had all of it.
	// SilentMillis is the age of its last report. Each is -1 if it is not known.
	LagBytes     int64 `json:"lag_bytes"`
	LagMillis    int64 `json:"lag_ms"`
	SilentMillis int64 `json:"silent_ms"`
	// Broken says why it applies nothing more.
	Broken string `json:"broken,omitempty"`
}

// Trouble is a backend that fails to run for topics on a broker.
type Trouble struct {
	Broker  int32  `json:"broker"`
	Backend string `json:"backend"`
	// Plugin is the name that its plugin reports, if that differs.
	Plugin string `json:"plugin,omitempty"`
	Why    string `json:"why"`
}

// Name returns what to call the backend.
func (t Trouble) Name() string { return humanize.Backend(t.Backend, t.Plugin) }
