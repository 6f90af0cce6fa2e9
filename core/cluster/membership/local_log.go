package membership

import (
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/observer"
)

// LocalLog describes this node's replica of the metadata log, across promotions and switches of the backend.
type LocalLog struct {
	Client      consensus.Client
	Chain       *backendswitch.Log // nil if the backend cannot be switched
	Observer    *observer.Client   // nil unless the node started as an observer
	Incarnation string             // the cluster's incarnation when the node started
}

// Generation returns the log that this broker's replica belongs to; ok is false on an observer.
func (l LocalLog) Generation() (g observer.Generation, ok bool) {
	g.Incarnation = l.Incarnation
	if l.Observer != nil {
		if l.Observer.Observing() {
			return g, false
		}
		view, _ := l.Observer.View()
		g.Incarnation = view.Generation.Incarnation
	}
	if l.Chain == nil {
		g.Backend = l.Client.Describe().Backend
		return g, true
	}
	current, ok := l.Chain.Generation()
	g.Number, g.Backend = current.Number, current.Backend
	return g, ok
}

// Cluster returns the cluster's id with its incarnation, or "" on an observer that has yet to learn it.
func (l LocalLog) Cluster(id string) string {
	if l.Observer == nil {
		return consensus.ClusterIncarnation(id, l.Incarnation)
	}
	view, _ := l.Observer.View()
	if view.Generation.Backend == "" {
		return ""
	}
	return consensus.ClusterIncarnation(id, view.Generation.Incarnation)
}

// Generations returns the logs that this node has, the current one first, or none if unknown.
func (l LocalLog) Generations() (all []observer.Generation) {
	if l.Chain == nil {
		return nil
	}
	state := l.Chain.State()
	for _, g := range []*backendswitch.Generation{&state.Current, state.Next, state.Previous} {
		if g != nil {
			all = append(all, observer.Generation{Number: g.Number, Backend: g.Backend})
		}
	}
	return all
}

// Leadership returns the leader according to the local replica, and a channel that is closed when it changes.
func (l LocalLog) Leadership() (consensus.Leadership, <-chan struct{}) {
	if l.Chain != nil { // a promoted observer's client still knows a leader while its replica waits for one
		return l.Chain.LeaderFor(consensus.Metadata)
	}
	return l.Client.LeaderFor(consensus.Metadata)
}
