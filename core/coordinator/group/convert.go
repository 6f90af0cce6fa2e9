package group

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// This file converts between classic groups and consumer groups. The records that create the new
// group and those that delete the old one are in one batch.

// errConverted causes a request to be decided again, now that its group is of the other kind.
var errConverted = errors.New("the group was converted")

// converted answers a request once the records of a conversion are in the log.
func converted(t *coordinator.Turn, fail func(error)) {
	t.OnApplied(func(err error) {
		if err == nil {
			err = errConverted
		}
		fail(err)
	})
}

// needsUpgrade reports whether a consumer group cannot simply take g's id.
func needsUpgrade(g *classicGroup) bool { return g.recorded || len(g.members) > 0 }

// upgrade converts a classic group to a consumer group. Its members keep what they own, and
// continue to use the classic protocol.
func upgrade(t *coordinator.Turn, g *classicGroup, fail func(error)) {
	members, err := upgraded(g)
	if err != nil {
		fail(err)
		return
	}
	epoch := max(g.generation, 1)
	g.failWaiting(protocol.RebalanceInProgress)
	for _, mem := range members {
		t.Write(consumerKey(consumerMemberKey, g.id, mem.id), subscriptionValue(mem.subscription))
		t.Write(consumerKey(targetKey, g.id, mem.id), targetValue(mem.assigned))
		t.Write(consumerKey(consumerCurrentKey, g.id, mem.id), currentAssignmentValue(currentAssignment{epoch: epoch, previous: epoch, assigned: mem.assigned}))
	}
	t.Write(consumerKey(targetEpochKey, g.id), targetEpochValue(epoch))
	t.Write(consumerKey(consumerEpochKey, g.id), epochValue(epoch, 0))
	t.Write(classicKey(g.id), nil)
	t.OnApplied(func(err error) {
		if err != nil {
			return
		}
		for id := range g.pending { // they will join the upgraded group
			g.dropPending(id)
		}
		g.log.Info("upgrading classic group", "group", g.id, "epoch", epoch, "members", len(members))
		g.groups.find(g.id).start(t.Now)
	})
	converted(t, fail)
}

// upgraded converts the members of a classic group to consumer group members.
func upgraded(g *classicGroup) ([]*consumerMember, error) {
	refused := func(why string) ([]*consumerMember, error) {
		return nil, protocol.Errorf(protocol.GroupIDNotFound, "group %s is a classic group and cannot be upgraded: %s", g.id, why)
	}
	switch {
	case len(g.members) == 0:
		return nil, nil
	case !g.cfg.Upgrade:
		return refused("group.consumer.migration.policy forbids it while the group has members")
	case g.protocolType != consumerProtocol:
		return refused("its members do not consume topics")
	case len(g.members) > g.cfg.MaxConsumers:
		return refused("it has too many members")
	}
	img, taken, reported := g.images.Current(), map[partition]bool{}, map[string]partitions{}
	claim := func(ps partitions) partitions {
		ps = ps.where(func(p partition) bool { return !taken[p] })
		for _, p := range ps {
			taken[p] = true
		}
		return ps
	}
	members := make([]*consumerMember, 0, len(g.members))
	for _, old := range g.inOrder() {
		sub, owned, err := classicSubscription(img, old.protocols)
		if err != nil {
			return refused("the metadata of a member cannot be read")
		}
		sub.instance, sub.clientID, sub.clientHost = old.instance, old.clientID, old.clientHost
		sub.rebalanceTimeout, sub.classic.sessionTimeout = old.rebalanceTimeout, old.sessionTimeout
		assigned := claim(readAssignment(img, old.assignment))
		members = append(members, &consumerMember{id: old.id, subscription: sub, assigned: assigned})
		reported[old.id] = owned
	}
	// A member may still be revoking what it reported when it last joined. That report can be older
	// than the assignments, so they take precedence.
	for _, mem := range members {
		mem.assigned = mem.assigned.with(claim(reported[mem.id]))
	}
	return members, nil
}

// downgrade converts a group to a classic group if all remaining members speak the classic
// protocol. They rebalance immediately.
func downgrade(t *coordinator.Turn, c *consumerGroup, gone []*consumerMember) bool {
	stay := slices.DeleteFunc(c.inOrder(), func(mem *consumerMember) bool { return slices.Contains(gone, mem) })
	speaksNew := func(mem *consumerMember) bool { return mem.classic == nil }
	if !c.cfg.Downgrade || len(stay) == 0 || len(stay) > c.cfg.MaxGroupSize || slices.ContainsFunc(stay, speaksNew) {
		return false
	}
	img, classic, assignments := c.images.Current(), newClassicGroup(c.env, c.id), map[string][]byte{}
	classic.protocolType, classic.generation = consumerProtocol, c.epoch
	for _, mem := range stay {
		classic.add(&classicMember{
			id: mem.id, instance: mem.instance, clientID: mem.clientID, clientHost: mem.clientHost,
			rebalanceTimeout: mem.rebalanceTimeout, sessionTimeout: mem.classic.sessionTimeout, protocols: mem.classic.protocols,
		})
		assignments[mem.id] = writeAssignment(img, mem.assigned)
	}
	classic.protocol = classic.choose()
	// The rebalance below is not in the log. As after any classic leave, the record keeps a departed
	// member, whose session expires after a failover and starts the rebalance again.
	departed := &classicMember{id: gone[0].id, sessionTimeout: c.cfg.MinSessionTimeout, protocols: stay[0].classic.protocols}
	classic.add(departed)
	v := classic.record(t.Date, assignments)
	t.Write(classicKey(c.id), v.AppendTo(nil))
	c.erase(func(key []byte) { t.Write(key, nil) })
	t.OnApplied(func(err error) {
		g, ok := c.groups.find(c.id).(*classicGroup) // as the record restored it
		if err != nil || !ok {
			return
		}
		c.log.Info("downgrading group to classic: no consumer protocol members remain", "group", c.id, "generation", g.generation)
		g.drop(g.members[departed.id], protocol.UnknownMemberID)
		g.start(t.Now)
		g.prepare(t)
	})
	return true
}
