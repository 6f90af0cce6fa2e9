package loglet

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// Status is a loglet as one member sees it. It is at most Config.ReportInterval old.
type Status struct {
	ID         consensus.GroupID
	Backend    string
	Leader     int32 // metadata.NoLeader if none is known
	Terms      int32
	Partitions int
	State      commithealth.State

	Applied       uint64 // the last index applied
	AppliedBytes  int64  // in the entries up to it
	RetainedBytes int64  // of those, after the last snapshot: the backend has to keep them
	Broken        string // why this member applies nothing more, or ""

	// Members is what the leader last said about each member. It is empty without a leader.
	Members []Lag
}

// Status returns the loglets that this broker is a member of, by id.
func (s *Set) Status() (all []Status) {
	members := s.state.Load().members
	for _, id := range slices.Sorted(maps.Keys(members)) {
		last := members[id].status.Load()
		if last == nil {
			continue
		}
		status := *last
		if o := members[id].outlook.Load(); o != nil && status.Leader != metadata.NoLeader {
			status.Members = o.Members
		}
		all = append(all, status)
	}
	return all
}

// Backends returns the backends that are running for topics, by name.
func (s *Set) Backends() map[string]consensus.Client {
	s.mu.Lock()
	defer s.mu.Unlock()
	running := map[string]consensus.Client{}
	for name, p := range s.processes {
		if backend, _ := p.backend.Get(); backend != nil {
			running[name] = *backend
		}
	}
	return running
}
