package group

import (
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// This file serves the members of a consumer group that speak the classic protocol.

// join handles a classic member's JoinGroup in a consumer group. The member does not wait
// for the other members: it gets the free partitions, and is told to rejoin when more become free.
func (c *consumerGroup) join(t *coordinator.Turn, req *kmsg.JoinGroupRequest, client ClientInfo, reply *joinReply) {
	if c.isEmpty() {
		c.erase(func(key []byte) { t.Write(key, nil) })
		converted(t, reply.to.Fail)
		return
	}
	sub, owned, err := classicSubscription(c.images.Current(), protocolsOf(req))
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
		c.remove(t, s.before)
		converted(t, reply.to.Fail)
		return
	}
	s.rejoins = s.replaces()
	sub.instance, sub.clientID, sub.clientHost = req.InstanceID, client.ID, client.Host
	sub.classic.sessionTimeout, sub.rebalanceTimeout = timeoutsOf(req.SessionTimeoutMillis, req.RebalanceTimeoutMillis)
	s.subscription = sub
	if err := c.checkSize(s); err != nil {
		reply.fail("", protocol.CodeOf(err))
		return
	}
	if req.MemberID == "" && req.InstanceID == nil && req.Version >= joinNeedsMemberID {
		reply.fail(s.id, protocol.MemberIDRequired)
		return
	}
	next := c.advance(t, s)
	resp := newJoinResponse(req.Version, s.id, protocol.None)
	resp.Generation, resp.ProtocolType, resp.Protocol = next.epoch, new(consumerProtocol), new(sub.classic.protocols[0].name)
	t.OnApplied(func(err error) {
		if mem := c.members[s.id]; err == nil && mem != nil {
			c.limit(t.Now, mem) // until it has fetched its assignment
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

// findClassic returns the member that sent a classic request.
func (c *consumerGroup) findClassic(id string, instance *string, generation int32) (*consumerMember, protocol.ErrorCode) {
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

// sync gives a classic member its assignment.
func (c *consumerGroup) sync(t *coordinator.Turn, req *kmsg.SyncGroupRequest, reply *syncReply) {
	mem, code := c.findClassic(req.MemberID, req.InstanceID, req.Generation)
	if code != protocol.None {
		reply.fail(code)
		return
	}
	name := mem.classic.protocols[0].name
	switch {
	case differs(req.ProtocolType, consumerProtocol) || differs(req.Protocol, name):
		reply.fail(protocol.InconsistentGroupProtocol)
		return
	case mem.epoch < c.epoch && mem.state != revoking:
		reply.fail(protocol.RebalanceInProgress)
		return
	}
	c.watch(t.Now, mem)
	c.limitRevocation(t.Now, mem, false)
	resp := newSyncResponse(req.Version, protocol.None)
	resp.ProtocolType, resp.Protocol = new(consumerProtocol), &name
	resp.MemberAssignment = writeAssignment(c.images.Current(), mem.assigned)
	reply.to.SendCommitted(t, resp)
}

// heartbeat renews the session of a classic member, and tells it when to
// rejoin.
func (c *consumerGroup) heartbeat(now time.Time, req *kmsg.HeartbeatRequest) protocol.ErrorCode {
	mem, code := c.findClassic(req.MemberID, req.InstanceID, req.Generation)
	if code != protocol.None {
		return code
	}
	c.watch(now, mem)
	if !c.mustRejoin(mem) {
		return protocol.None
	}
	if !mem.deadline.IsSet() {
		c.limit(now, mem)
	}
	return protocol.RebalanceInProgress
}

// leave answers LeaveGroup with one code for each member. Administrators also use it to
// remove members of the consumer protocol.
func (c *consumerGroup) leave(t *coordinator.Turn, members []kmsg.LeaveGroupRequestMember, r coordinator.Reply[[]protocol.ErrorCode]) {
	codes := make([]protocol.ErrorCode, len(members))
	var gone []*consumerMember
	for i, lm := range members {
		id := lm.MemberID
		if id == "" && lm.InstanceID != nil { // an administrator names a static member by instance id alone
			id = c.instances[*lm.InstanceID]
		}
		mem, err := c.find(id, lm.InstanceID, false)
		switch {
		case err != nil:
			codes[i] = protocol.CodeOf(err)
		case slices.Contains(gone, mem):
			codes[i] = protocol.UnknownMemberID
		default:
			c.log.Info("a member has left", "group", c.id, "member", mem.id)
			gone = append(gone, mem)
		}
	}
	if len(gone) > 0 {
		c.remove(t, gone...)
	}
	r.SendCommitted(t, codes) // the removal is a write, which may fail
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
	s := subscription{topics: sortedNames(md.Topics), rack: md.Rack, classic: &classicJoin{protocols: protocols}}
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
