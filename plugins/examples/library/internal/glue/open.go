package glue

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/peers"
)

// host implements Host.
type host struct {
	*leader
	*journal
	sender
}

func (b *backend) open(spec consensus.GroupSpec) (_ *group, err error) {
	if err := b.createIfNew(spec); err != nil {
		return nil, err
	}
	stopped := make(chan struct{})
	g := &group{library: b.library, timing: b.start.Timing, stopped: stopped, leader: &leader{
		self: b.start.ReplicaID, patience: 4 * b.start.Timing.ElectionTimeout,
		submit: func(command []byte) error { return b.library.Propose(uint64(spec.ID), command) },
	}}
	if g.journal, err = openJournal(b.storage, spec, g.leader.written); err != nil {
		return nil, err
	}
	if g.link, err = b.transport.Open(spec, receiver{b.library, g.journal}); err != nil {
		g.journal.Close()
		return nil, err
	}
	var running sync.WaitGroup
	inLibrary := false
	g.close = sync.OnceValue(func() (err error) {
		close(stopped)
		running.Wait()
		g.link.Close()
		if inLibrary {
			err = b.library.Close(g.id)
		}
		g.journal.Close()
		g.leader.resign()
		b.groups.Forget(spec.ID, g)
		return err
	})
	if len(g.members) == 0 { // the broker may want to destroy it (rule G2)
		slog.Info("the group has no data here and its members are fixed, so this replica stays idle", "group", g.id)
		return g, nil
	}
	var voters []uint64
	for _, m := range g.members {
		voters = append(voters, m.ReplicaID)
	}
	if err := b.library.Open(g.id, voters, host{g.leader, g.journal, sender{g.link, g.journal}}); err != nil {
		return nil, errors.Join(err, g.close())
	}
	inLibrary = true
	g.link.SetMembers(peers.Membership{Members: g.members})
	running.Go(g.run)
	return g, nil
}

func (b *backend) createIfNew(spec consensus.GroupSpec) error {
	_, exists := b.storage.Log().Info(uint64(spec.ID))
	switch {
	case exists || spec.Mode == consensus.OpenJoin:
		return nil
	case spec.Mode == consensus.OpenRecover:
		return fmt.Errorf("%w: there is no data to recover the group from", consensus.ErrGroupNotFound)
	case !isMember(spec.Members, b.start.ReplicaID):
		return fmt.Errorf("%w: replica %d is not among the initial members", consensus.ErrInvalidArgument, b.start.ReplicaID)
	case len(spec.Members) > int(limits.MaxMembers):
		return fmt.Errorf("%w: %d members, the limit is %d", consensus.ErrInvalidArgument, len(spec.Members), limits.MaxMembers)
	}
	var members []consensus.Member
	for _, m := range spec.Members {
		if m.Role > consensus.Voter || m.ReplicaID == consensus.NoLeader || isMember(members, m.ReplicaID) {
			return fmt.Errorf("%w: replica %d: members must be voters with distinct, positive ids", consensus.ErrInvalidArgument, m.ReplicaID)
		}
		m.Role = consensus.Voter
		members = append(members, m)
	}
	return b.storage.create(uint64(spec.ID), members)
}

func isMember(members []consensus.Member, id uint64) bool {
	return slices.ContainsFunc(members, func(m consensus.Member) bool { return m.ReplicaID == id })
}
