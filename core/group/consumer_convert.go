package group

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/protocol"
)

// A group is of one kind at a time: the records that create the new kind and those that delete the
// old kind are in one batch.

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

// upgrade converts a classic group to a consumer group. Its members keep what they own, and
// continue to use the classic protocol.
func (m *machine) upgrade(t *coordinator.Turn, g *group, fail func(error)) {
	members, err := m.upgraded(g)
	if err != nil {
		fail(err)
		return
	}
	epoch := max(g.generation, 1)
	for _, mem := range g.inOrder() {
		mem.failJoin(protocol.RebalanceInProgress)
		mem.failSync(protocol.RebalanceInProgress)
	}
	for _, mem := range members {
		t.Write(consumerKey(consumerMemberKey, g.id, mem.id), subscriptionValue(mem.subscription))
		t.Write(consumerKey(targetKey, g.id, mem.id), targetValue(mem.assigned))
		t.Write(consumerKey(consumerCurrentKey, g.id, mem.id), standingValue(standing{epoch: epoch, previous: epoch, assigned: mem.assigned}))
	}
	t.Write(consumerKey(targetEpochKey, g.id), targetEpochValue(epoch))
	t.Write(consumerKey(consumerEpochKey, g.id), epochValue(epoch, 0))
	t.Write(groupKey(g.id), nil)
	t.OnApplied(func(err error) {
		if err != nil {
			return
		}
		for id, timer := range g.pending { // they will join the upgraded group
			timer.Stop()
			delete(g.pending, id)
		}
		m.log.Info("upgrading classic group", "group", g.id, "epoch", epoch, "members", len(members))
		m.watchAll(t.Now, g)
	})
	converted(t, fail)
}

// upgraded converts the members of a classic group to consumer group members.
func (m *machine) upgraded(g *group) ([]*consumerMember, error) {
	refused := func(why string) ([]*consumerMember, error) {
		return nil, protocol.Errorf(protocol.GroupIDNotFound, "group %s is a classic group and cannot be upgraded: %s", g.id, why)
	}
	switch {
	case len(g.members) == 0:
		return nil, nil
	case !m.cfg.Upgrade:
		return refused("group.consumer.migration.policy forbids it while the group has members")
	case g.protocolType != consumerProtocol:
		return refused("its members do not consume topics")
	case len(g.members) > m.cfg.MaxConsumers:
		return refused("it has too many members")
	}
	img, taken, reported := m.images.Current(), map[partition]bool{}, map[string]partitions{}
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
		members = append(members, &consumerMember{id: old.id, subscription: sub, standing: standing{assigned: assigned}})
		reported[old.id] = owned
	}
	// A member may still be revoking what it reported when it last joined. That report can be older
	// than the assignments, so they take precedence.
	for _, mem := range members {
		mem.assigned = mem.assigned.with(claim(reported[mem.id]))
	}
	return members, nil
}

// classicSubscription reads a classic member's subscription and owned partitions, which are the
// same in all its protocols.
func classicSubscription(img *metadata.Image, protocols []protocolMetadata) (subscription, partitions, error) {
	var md kmsg.ConsumerMemberMetadata
	if len(protocols) == 0 {
		return subscription{}, nil, errors.New("there is no protocol")
	}
	if err := md.ReadFrom(protocols[0].metadata); err != nil {
		return subscription{}, nil, err
	}
	var owned []partition
	for _, t := range md.OwnedPartitions {
		owned = append(owned, partitionsOf(img, t.Topic, t.Partitions)...)
	}
	s := subscription{topics: sortedNames(md.Topics), rack: md.Rack, classic: &classicMember{protocols: protocols}}
	return s, newPartitions(owned), nil
}

func partitionsOf(img *metadata.Image, topic string, indexes []int32) []partition {
	t, ok := img.Topic(topic)
	if !ok {
		return nil
	}
	ps := make([]partition, len(indexes))
	for i, index := range indexes {
		ps[i] = partition{t.ID, index}
	}
	return ps
}

// readAssignment returns the partitions in a classic assignment; none if it cannot be read, since
// its member cannot read it either.
func readAssignment(img *metadata.Image, assignment []byte) partitions {
	var a kmsg.ConsumerMemberAssignment
	if a.ReadFrom(assignment) != nil {
		return nil
	}
	var ps []partition
	for _, t := range a.Topics {
		ps = append(ps, partitionsOf(img, t.Topic, t.Partitions)...)
	}
	return newPartitions(ps)
}

func writeAssignment(img *metadata.Image, ps partitions) []byte {
	a := kmsg.NewConsumerMemberAssignment()
	for id, indexes := range ps.topics {
		if topic, ok := img.TopicByID(id); ok {
			t := kmsg.NewConsumerMemberAssignmentTopic()
			t.Topic, t.Partitions = topic.Name, indexes
			a.Topics = append(a.Topics, t)
		}
	}
	return a.AppendTo(nil)
}

// downgrade converts a group to a classic group if all remaining members speak the classic
// protocol. They rebalance immediately.
func (m *machine) downgrade(t *coordinator.Turn, g *group, gone []*consumerMember) bool {
	stay := slices.DeleteFunc(g.consumer.inOrder(), func(mem *consumerMember) bool { return slices.Contains(gone, mem) })
	speaksNew := func(mem *consumerMember) bool { return mem.classic == nil }
	if !m.cfg.Downgrade || len(stay) == 0 || len(stay) > m.cfg.MaxGroupSize || slices.ContainsFunc(stay, speaksNew) {
		return false
	}
	img, classic, assignments := m.images.Current(), newGroup(g.id), map[string][]byte{}
	classic.protocolType, classic.generation = consumerProtocol, g.consumer.epoch
	for _, mem := range stay {
		classic.add(&member{
			id: mem.id, instance: mem.instance, clientID: mem.clientID, clientHost: mem.clientHost,
			rebalanceTimeout: mem.rebalanceTimeout, sessionTimeout: mem.classic.sessionTimeout, protocols: mem.classic.protocols,
		})
		assignments[mem.id] = writeAssignment(img, mem.assigned)
	}
	classic.protocol = classic.choose()
	// The rebalance below is not in the log. As after any classic leave, the record keeps a departed
	// member, whose session expires after a failover and starts the rebalance again.
	departed := &member{id: gone[0].id, sessionTimeout: m.cfg.MinSessionTimeout, protocols: stay[0].classic.protocols}
	classic.add(departed)
	v := classic.record(t.Now, assignments)
	t.Write(groupKey(g.id), v.AppendTo(nil))
	eraseConsumers(g.id, g.consumer, func(key []byte) { t.Write(key, nil) })
	t.OnApplied(func(err error) {
		if err != nil {
			return
		}
		m.log.Info("downgrading group to classic: no consumer protocol members remain", "group", g.id, "generation", g.generation)
		g.drop(g.members[departed.id], protocol.UnknownMemberID)
		for _, mem := range g.members {
			m.touch(t.Now, g, mem)
		}
		m.prepare(t, g)
	})
	return true
}

// joinConsumers handles a classic member's JoinGroup in a consumer group. The member does not wait
// for the other members: it gets the free partitions, and is told to rejoin when more become free.
func (m *machine) joinConsumers(t *coordinator.Turn, g *group, req *kmsg.JoinGroupRequest, client ClientInfo, reply *joinReply) {
	c := g.consumer
	if len(c.members) == 0 {
		eraseConsumers(g.id, c, func(key []byte) { t.Write(key, nil) })
		converted(t, reply.to.Fail)
		return
	}
	sub, owned, err := classicSubscription(m.images.Current(), protocolsOf(req))
	if err != nil || req.ProtocolType != consumerProtocol || !c.supportsClassic(req) {
		reply.fail(req.MemberID, protocol.InconsistentGroupProtocol)
		return
	}
	s := memberStep{id: req.MemberID, owned: &owned}
	if s.id == "" {
		s.id = newMemberID(client, req.InstanceID)
	}
	s.before, err = c.find(s.id, req.InstanceID, req.MemberID == "" || req.InstanceID == nil)
	if err != nil {
		reply.fail(req.MemberID, protocol.CodeOf(err))
		return
	}
	if s.before != nil && s.before.classic == nil { // a static member that was restarted with the classic protocol
		m.removeConsumers(t, g, s.before)
		converted(t, reply.to.Fail)
		return
	}
	s.rejoins = s.replaces()
	sub.instance, sub.clientID, sub.clientHost = req.InstanceID, client.ID, client.Host
	sub.classic.sessionTimeout = time.Duration(req.SessionTimeoutMillis) * time.Millisecond
	sub.rebalanceTimeout = sub.classic.sessionTimeout
	if req.RebalanceTimeoutMillis >= 0 {
		sub.rebalanceTimeout = time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond
	}
	s.subscription = sub
	if err := m.checkSize(g, s); err != nil {
		reply.fail("", protocol.CodeOf(err))
		return
	}
	if req.MemberID == "" && req.InstanceID == nil && req.Version >= joinNeedsMemberID {
		reply.fail(s.id, protocol.MemberIDRequired)
		return
	}
	next := m.advance(t, g, s)
	resp := newJoinResponse(req.Version)
	resp.Generation, resp.MemberID = next.epoch, s.id
	resp.ProtocolType, resp.Protocol = new(consumerProtocol), new(sub.classic.protocols[0].name)
	t.OnApplied(func(err error) {
		if mem := c.members[s.id]; err == nil && mem != nil {
			m.limit(t.Now, g, mem) // until it has fetched its assignment
		}
	})
	t.OnCommitted(func(err error) {
		if err != nil {
			reply.fail(s.id, groupCode(err))
			return
		}
		reply.to.Send(resp)
	})
}

// supportsClassic reports whether all other classic members support one of the request's
// protocols, so that the group can be downgraded later.
func (c *consumerGroup) supportsClassic(req *kmsg.JoinGroupRequest) bool {
	return slices.ContainsFunc(req.Protocols, func(p kmsg.JoinGroupRequestProtocol) bool {
		for _, mem := range c.members {
			if mem.classic != nil && mem.id != req.MemberID && !slices.ContainsFunc(mem.classic.protocols, func(other protocolMetadata) bool { return other.name == p.Name }) {
				return false
			}
		}
		return true
	})
}

// classicMember returns the member that sent a classic request.
func (c *consumerGroup) classicMember(id string, instance *string, generation int32) (*consumerMember, protocol.ErrorCode) {
	mem, err := c.find(id, instance, false)
	switch {
	case err != nil:
		return nil, protocol.CodeOf(err)
	case mem.classic == nil:
		return nil, protocol.UnknownMemberID
	case mem.epoch != generation:
		return nil, protocol.IllegalGeneration
	}
	return mem, protocol.None
}

// mustRejoin reports whether a classic member's assignment is out of date. The member can only
// get the new assignment by rejoining.
func (c *consumerGroup) mustRejoin(mem *consumerMember) bool {
	switch {
	case mem.epoch < c.epoch, mem.state == revoking:
		return true
	case mem.state == awaiting:
		return slices.ContainsFunc(c.targets[mem.id], func(p partition) bool { return c.owners[p] == "" })
	}
	return false
}

// syncConsumers gives a classic member its assignment.
func (m *machine) syncConsumers(t *coordinator.Turn, g *group, req *kmsg.SyncGroupRequest, reply *syncReply) {
	mem, code := g.consumer.classicMember(req.MemberID, req.InstanceID, req.Generation)
	if code != protocol.None {
		reply.fail(code)
		return
	}
	name := mem.classic.protocols[0].name
	switch {
	case differs(req.ProtocolType, consumerProtocol) || differs(req.Protocol, name):
		reply.fail(protocol.InconsistentGroupProtocol)
		return
	case mem.epoch < g.consumer.epoch && mem.state != revoking:
		reply.fail(protocol.RebalanceInProgress)
		return
	}
	m.watch(t.Now, g, mem)
	m.limitRevocation(t.Now, g, mem, false)
	resp := newSyncResponse(req.Version)
	resp.ProtocolType, resp.Protocol = new(consumerProtocol), &name
	resp.MemberAssignment = writeAssignment(m.images.Current(), mem.assigned)
	reply.to.SendCommitted(t, resp)
}

// heartbeatConsumers renews the session of a classic member, and tells it when to
// rejoin.
func (m *machine) heartbeatConsumers(t *coordinator.Turn, g *group, req *kmsg.HeartbeatRequest) protocol.ErrorCode {
	mem, code := g.consumer.classicMember(req.MemberID, req.InstanceID, req.Generation)
	if code != protocol.None {
		return code
	}
	m.watch(t.Now, g, mem)
	if !g.consumer.mustRejoin(mem) {
		return protocol.None
	}
	if mem.deadline == nil || !mem.deadline.IsSet() {
		m.limit(t.Now, g, mem)
	}
	return protocol.RebalanceInProgress
}

// leaveClassic answers LeaveGroup with one code for each member. Administrators also use it to
// remove members of the consumer protocol.
func (m *machine) leaveClassic(t *coordinator.Turn, g *group, members []kmsg.LeaveGroupRequestMember) []protocol.ErrorCode {
	codes := make([]protocol.ErrorCode, len(members))
	var gone []*consumerMember
	for i, lm := range members {
		id := lm.MemberID
		if id == "" && lm.InstanceID != nil { // an administrator names a static member by instance id alone
			id = g.consumer.instances[*lm.InstanceID]
		}
		mem, err := g.consumer.find(id, lm.InstanceID, false)
		switch {
		case err != nil:
			codes[i] = protocol.CodeOf(err)
		case slices.Contains(gone, mem):
			codes[i] = protocol.UnknownMemberID
		default:
			m.log.Info("a member has left", "group", g.id, "member", mem.id)
			gone = append(gone, mem)
		}
	}
	if len(gone) > 0 {
		m.removeConsumers(t, g, gone...)
	}
	return codes
}
