package cluster

import (
	"context"
	"errors"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/backendswitch"
	"github.com/quorate/quorate/core/cluster/membership"
	"github.com/quorate/quorate/core/cluster/observer"
	"github.com/quorate/quorate/core/cluster/stalediskguard"
)

// nodeDir implements stalediskguard.Directory and stalediskguard.LogPosition.
type nodeDir struct{ *process }

// local returns what the disk says about itself. fault is that of the previous process.
func (n nodeDir) local(fault error) stalediskguard.Local {
	g := n.m.stored
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.joinState == joined && g.directories[g.state.Current.Number] == nil {
		fault = errors.New("the metadata log is missing")
	}
	return stalediskguard.Local{
		Replica: g.replicaID, Observer: g.joinState == observing, Incarnation: g.incarnation,
		Backend: g.state.Current.Backend, Addresses: g.members, Fault: fault, LogPosition: n,
	}
}

func (n nodeDir) Read() uint64 {
	g := n.m.stored
	g.mu.Lock()
	defer g.mu.Unlock()
	if dir := g.directories[g.state.Current.Number]; dir != nil {
		return dir.logPosition
	}
	return 0
}

func (n nodeDir) Write(position uint64) error {
	return n.record(func() {
		if dir := n.m.stored.directories[n.m.stored.state.Current.Number]; dir != nil {
			dir.logPosition = position
		}
	})
}

func (n nodeDir) Found(incarnation string) error {
	p := n.m.c.plan
	first := backendswitch.Generation{Backend: p.backends[0].name}
	for id := 1; id <= p.founders; id++ {
		member := consensus.Member{ReplicaID: uint64(id), BrokerID: int32(id), Address: address(id, peerPort).String(), Role: consensus.Voter}
		if id == p.learner {
			member.Role = consensus.LearnerMember
		}
		first.Members = append(first.Members, member)
	}
	return n.take(place{
		joinState: joined, incarnation: incarnation, replicaID: uint64(n.m.host), first: p.backends[0],
		state: backendswitch.State{Current: first}, directories: map[uint64]*directory{0: newDirectory(first.Members)},
	})
}

func (n nodeDir) Join(a membership.Admission) error {
	next := place{joinState: observing, incarnation: a.Generation.Incarnation, replicaID: a.Replica, directories: map[uint64]*directory{}}
	if !a.Observer {
		current := backendswitch.Generation{Number: a.Generation.Number, Backend: a.Generation.Backend}
		next.joinState, next.first, next.state = joining, n.m.c.plan.backend(current.Backend), backendswitch.State{Current: current, Highest: current.Number}
	}
	if g := n.m.stored; g.replicaID != 0 && !n.m.spoiled.Load() {
		n.m.c.history.violate(goodDisksResume, anyPartition, "%v gives up replica %d", n.m, g.replicaID)
	}
	return n.take(next)
}

func (n nodeDir) take(next place) error {
	defer n.reload() // the first backend's port is now taken
	return n.record(func() {
		n.m.stored.place = next
		n.m.groups.setAllAside()
	})
}

// CanRun makes the guest begin as an observer.
func (n nodeDir) CanRun(context.Context, observer.Generation) error {
	if n.m.host == guestHost {
		return errors.New("the plugin is not installed yet")
	}
	return nil
}
