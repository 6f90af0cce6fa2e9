package conformance

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
)

// fourVoters adds an initial member to a case. With an even number of voters, the majorities of two configurations that
// each lack one voter need not overlap.
func fourVoters(run func(*lab)) func(*lab) {
	return func(l *lab) {
		l.cluster.addNodes(1)
		run(l)
	}
}

// overlappingChanges tries both ways to get two configurations with separate majorities. A leader that is cut off is asked
// to demote one voter after the other. Its successor is then asked for another change before it has committed anything
// (Ongaro, "bug in single-server membership changes", raft-dev, 2015).
func overlappingChanges(s *scene) {
	for _, n := range s.cluster.nodes {
		s.members.change(of(consensus.Promote, n)) // an earlier attempt may have demoted it
	}
	old, _, last := s.calm()
	rest := s.cluster.others(old)
	s.links.isolate(old, withheld)
	for i, n := range rest {
		s.links.split(n, rest[(i+1)%len(rest)], withheld)
	}
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()

	config := s.members.of(old).ConfigIndex
	made := []*atomic.Bool{askToDemote(ctx, s, old, config, rest[0])}
	s.need(s.observe(s.timeout, func() bool { return s.status(old).LastIndex > last }), "the leader's last_index never covered the first change", needsLastIndex)
	for _, n := range rest[1:] {
		// A backend may take either the committed or the pending configuration for the current one.
		made = append(made, askToDemote(ctx, s, old, s.status(old).LastIndex, n), askToDemote(ctx, s, old, config, n))
	}
	s.need(leads(s.status(old).Leadership) || slices.ContainsFunc(made, (*atomic.Bool).Load), "the leader stepped down before the last change", needsTimeout)

	next := s.elect(rest...)
	if slices.ContainsFunc(made, (*atomic.Bool).Load) {
		s.giveUp("M1", "replica %d was cut off from all other voters, but completed a membership change by accepting several at once", old.id)
	}
	// The voter that stays behind is one that the first change keeps.
	behind := s.cluster.others(old, next, rest[0])[0]
	partner := s.cluster.others(old, next, behind)[0]
	s.introduce(next, partner)
	s.observe(s.timeout/2, askToDemote(ctx, s, next, s.members.of(next).ConfigIndex, old).Load)
	s.need(s.status(behind).LastIndex == last, "the second leader's first entry reached a majority", needsLeader)
	cancel()

	s.links.split(next, partner, withheld)
	s.links.discard(old, behind)
	s.introduce(old, behind)
	s.observe(campaignTimeouts*s.timeout, func() bool {
		n, at := readyAmong([]*node{old, behind})
		return n != nil && at.Term > next.leadership().Term
	})

	s.links.heal()
	s.cluster.eventually("M1", "all replicas have the same voters", func() bool {
		want := s.members.of(old)
		return !want.Pending && !slices.ContainsFunc(rest, func(n *node) bool {
			got := s.members.of(n)
			return slices.ContainsFunc(s.cluster.nodes, func(m *node) bool { return roleIn(got, m.id) != roleIn(want, m.id) })
		})
	})
}

// askToDemote asks leader for a change, and waits briefly until it has answered or appended something. The result
// becomes true if the change succeeds before ctx ends.
func askToDemote(ctx context.Context, s *scene, leader *node, expect uint64, voter *node) (made *atomic.Bool) {
	s.note("replica %d is asked to demote replica %d in configuration %d", leader.id, voter.id, expect)
	made = new(atomic.Bool)
	var answered atomic.Bool
	client, last := leader.client(), s.status(leader).LastIndex
	s.load.background.Go(func() {
		_, err := client.ChangeMembers(ctx, consensus.Metadata, expect, []consensus.Change{of(consensus.Demote, voter)})
		made.Store(err == nil)
		answered.Store(true)
	})
	s.observe(s.timeout/16, func() bool { return answered.Load() || s.status(leader).LastIndex > last })
	return made
}
