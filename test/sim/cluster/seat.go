package cluster

import (
	"context"
	"errors"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/chain"
	"github.com/quorate/quorate/core/cluster/identity"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/observer"
)

// seat implements identity.Directory and identity.LogStamp.
type seat struct{ *process }

// local returns what the disk says about itself. fault is that of the previous process.
func (s seat) local(fault error) identity.Local {
	g := s.m.stored
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.standing == seated && g.directories[g.state.Current.Number] == nil {
		fault = errors.New("the metadata log is missing")
	}
	return identity.Local{
		Replica: g.replicaID, Observer: g.standing == observing, Incarnation: g.incarnation,
		Backend: g.state.Current.Backend, Addresses: g.members, Fault: fault, Stamp: s,
	}
}

func (s seat) Read() uint64 {
	g := s.m.stored
	g.mu.Lock()
	defer g.mu.Unlock()
	if dir := g.directories[g.state.Current.Number]; dir != nil {
		return dir.stamp
	}
	return 0
}

func (s seat) Write(position uint64) error {
	return s.record(func() {
		if dir := s.m.stored.directories[s.m.stored.state.Current.Number]; dir != nil {
			dir.stamp = position
		}
	})
}

func (s seat) Found(incarnation string) error {
	p := s.m.c.plan
	first := chain.Generation{Backend: p.backends[0].name}
	for id := 1; id <= p.founders; id++ {
		member := consensus.Member{ReplicaID: uint64(id), BrokerID: int32(id), Address: address(id, peerPort).String(), Role: consensus.Voter}
		if id == p.learner {
			member.Role = consensus.LearnerMember
		}
		first.Members = append(first.Members, member)
	}
	return s.take(place{
		standing: seated, incarnation: incarnation, replicaID: uint64(s.m.host), first: p.backends[0],
		state: chain.State{Current: first}, directories: map[uint64]*directory{0: newDirectory(first.Members)},
	})
}

func (s seat) Join(a membership.Admission) error {
	next := place{standing: observing, incarnation: a.Generation.Incarnation, replicaID: a.Replica, directories: map[uint64]*directory{}}
	if !a.Observer {
		current := chain.Generation{Number: a.Generation.Number, Backend: a.Generation.Backend}
		next.standing, next.first, next.state = joining, s.m.c.plan.backend(current.Backend), chain.State{Current: current, Highest: current.Number}
	}
	if g := s.m.stored; g.replicaID != 0 && !s.m.spoiled.Load() {
		s.m.c.history.violate(goodDisksResume, anyPartition, "%v gives up replica %d", s.m, g.replicaID)
	}
	return s.take(next)
}

func (s seat) take(next place) error {
	defer s.reload() // the first backend's port is now taken
	return s.record(func() {
		s.m.stored.place = next
		s.m.groups.erase()
	})
}

// CanRun makes the guest begin as an observer.
func (s seat) CanRun(context.Context, observer.Generation) error {
	if s.m.host == guestHost {
		return errors.New("the plugin is not installed yet")
	}
	return nil
}
