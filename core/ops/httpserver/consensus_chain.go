package httpserver

import (
	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/adminclient/switchstatus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/commithealth"
)

// Chain reports on the backends behind a node's metadata log. No method blocks.
type Chain interface {
	// Observer reports whether the node follows the log without a replica.
	Observer() bool
	// Running returns the backends that run on the node.
	Running() []backendswitch.Running
	// Overview describes the log, given its members. Without members it lists no observers.
	Overview(members []consensus.Member) switchstatus.Overview
	// Logs says whether the metadata log and the node's loglets commit.
	Logs() commithealth.Logs
}

const (
	// CurrentBackend is the use of the backend that keeps the log.
	CurrentBackend = "current"
	// observerRole is the role of a node without a replica.
	observerRole = "observer"
)

// BackendStatus is one of the backends that run on a node.
type BackendStatus struct {
	Name       string       `json:"name"` // in the config file
	Use        string       `json:"use"`  // current; during a switch also next or previous
	Generation uint64       `json:"generation"`
	Version    string       `json:"version"`
	Role       string       `json:"role"` // of the node's replica in this backend
	Plugin     PluginStatus `json:"plugin"`
}

// IsObserver reports whether the node runs no backend, and follows the log through other brokers.
func (s ConsensusStatus) IsObserver() bool { return s.Replica.Role == observerRole }

// backends describes the running backends without calling them, because a backend on trial may hang.
func backends(running []backendswitch.Running) (out []BackendStatus) {
	for _, r := range running {
		lead, _ := r.Client.LeaderFor(consensus.Metadata)
		d := r.Client.Describe()
		out = append(out, BackendStatus{
			Name: r.Backend, Use: r.Role, Generation: r.Number, Version: d.Version, Role: lead.Role.String(),
			Plugin: pluginStatus(d, r.Client.Health()),
		})
	}
	return out
}
