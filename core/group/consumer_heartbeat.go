package group

import (
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// Member epochs with a special meaning.
const (
	epochToJoin  = 0
	epochToLeave = -1
	// epochStaticLeave is sent by a static member that will be back.
	epochStaticLeave = -2
)

// heartbeatVersionWithIDs is the first version of ConsumerGroupHeartbeat in which members choose
// their ids.
const heartbeatVersionWithIDs = 1

// checkHeartbeat validates the parts of a request that do not depend on the group.
func checkHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest, offered []string) error {
	invalid := func(format string, args ...any) error {
		return protocol.Errorf(protocol.InvalidRequest, format, args...)
	}
	isEmpty := func(s *string) bool { return s != nil && *s == "" }
	joins := req.MemberEpoch == epochToJoin
	switch {
	case req.Group == "":
		return protocol.Errorf(protocol.InvalidGroupID, "the group id is empty")
	case isEmpty(req.InstanceID):
		return invalid("the instance id is empty")
	case isEmpty(req.RackID):
		return invalid("the rack id is empty")
	case req.MemberID == "" && (!joins || req.Version >= heartbeatVersionWithIDs):
		return invalid("the member id is empty")
	case req.MemberEpoch < epochStaticLeave:
		return invalid("member epoch %d is invalid", req.MemberEpoch)
	case req.MemberEpoch == epochStaticLeave && req.InstanceID == nil:
		return invalid("member epoch %d requires an instance id", req.MemberEpoch)
	case joins && req.RebalanceTimeoutMillis < 0:
		return invalid("a joining member must specify a rebalance timeout")
	case joins && (req.Topics == nil || len(req.Topics) > 0):
		return invalid("a joining member must send an empty list of owned partitions")
	case joins && req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
		return invalid("a joining member must subscribe to topics")
	}
	if a := req.ServerAssignor; a != nil && !slices.Contains(offered, *a) {
		return protocol.Errorf(protocol.UnsupportedAssignor, "unknown assignor %q: this broker supports %s", *a, strings.Join(offered, ", "))
	}
	if re := req.SubscribedTopicRegex; re != nil && *re != "" {
		_, err := compileTopics(*re)
		return err
	}
	return nil
}

// consumerHeartbeat handles joining, staying and leaving in the new protocol. The response includes
// the member's assignment if it is new to the member.
func (m *machine) consumerHeartbeat(t *coordinator.Turn, req *kmsg.ConsumerGroupHeartbeatRequest, client ClientInfo, r coordinator.Reply[*kmsg.ConsumerGroupHeartbeatResponse]) {
	g, err := m.consumersOf(req)
	if err != nil {
		r.Fail(err)
		return
	}
	defer m.forgetUnused(g) // a new group, which its records will recreate
	if g.consumer == nil && (g.recorded || len(g.members) > 0) {
		m.upgrade(t, g, r.Fail)
		return
	}
	if req.MemberEpoch < 0 {
		m.leaveConsumers(t, g, req, r)
		return
	}
	s, err := m.stepOf(g, req, client)
	if err != nil {
		r.Fail(err)
		return
	}
	next := m.advance(t, g, s)
	resp := m.heartbeatResponse(s.id, next.epoch)
	isFull := req.MemberEpoch == epochToJoin || req.RebalanceTimeoutMillis >= 0 && req.Topics != nil && (req.SubscribedTopicNames != nil || req.SubscribedTopicRegex != nil)
	if isFull || s.before == nil || !slices.Equal(s.before.assigned, next.assigned) {
		resp.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
		for topic, indexes := range next.assigned.topics {
			at := kmsg.NewConsumerGroupHeartbeatResponseAssignmentTopic()
			at.TopicID, at.Partitions = topic, indexes
			resp.Assignment.Topics = append(resp.Assignment.Topics, at)
		}
	}
	r.SendCommitted(t, resp)
}

func (m *machine) heartbeatResponse(member string, epoch int32) *kmsg.ConsumerGroupHeartbeatResponse {
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &member, epoch
	resp.HeartbeatIntervalMillis = int32(m.cfg.ConsumerHeartbeatInterval.Milliseconds())
	return resp
}

// consumersOf finds the group that a request is for. A join creates the group.
func (m *machine) consumersOf(req *kmsg.ConsumerGroupHeartbeatRequest) (*group, error) {
	g := m.groups[req.Group]
	switch {
	case g != nil && g.consumer != nil:
		return g, nil
	case req.MemberEpoch != epochToJoin: // it can join again
		return nil, protocol.Errorf(protocol.UnknownMemberID, "group %s has no member %s", req.Group, req.MemberID)
	}
	g, code := m.openWithinLimit(req.Group)
	if code != protocol.None {
		return nil, protocol.Errorf(code, "this broker has reached its limit of groups")
	}
	return g, nil
}

// stepOf finds the member that sent a request, and its updated subscription.
func (m *machine) stepOf(g *group, req *kmsg.ConsumerGroupHeartbeatRequest, client ClientInfo) (memberStep, error) {
	s := memberStep{id: req.MemberID, owned: ownedOf(req), rejoins: req.MemberEpoch == epochToJoin}
	if s.id == "" {
		s.id = uuid.NewString()
	}
	before, err := g.consumer.find(s.id, req.InstanceID, s.rejoins)
	if err != nil {
		return s, err
	}
	if before != nil && before.id != s.id && before.epoch != epochStaticLeave && before.classic == nil {
		return s, protocol.Errorf(protocol.UnreleasedInstanceID, "instance %s is in use by member %s", *req.InstanceID, before.id)
	}
	if before != nil {
		s.before = before
		if !s.rejoins { // a join carries the whole subscription
			s.subscription = before.subscription
		}
		if !s.rejoins && !before.accepts(req.MemberEpoch, s.owned) {
			return s, protocol.Errorf(protocol.FencedMemberEpoch, "member %s is in epoch %d, not %d: release all partitions and rejoin", s.id, before.epoch, req.MemberEpoch)
		}
	}
	s.subscription.update(req, client)
	s.subscription.principal = ""
	if m.cfg.Authorization.Enabled && s.subscription.regex != "" {
		s.subscription.principal = client.Principal
	}
	return s, m.checkSize(g, s)
}

// checkSize refuses a change that would exceed the group's size limits.
func (m *machine) checkSize(g *group, s memberStep) error {
	size := s.subscription.size()
	if g.consumer == nil || s.before != nil && size <= s.before.size() {
		return nil
	}
	others := 0
	for _, mem := range g.consumer.members {
		if mem != s.before {
			others++
			size += mem.size()
		}
	}
	if others >= m.cfg.MaxConsumers || size > m.cfg.MaxGroupBytes {
		return protocol.Errorf(protocol.GroupMaxSizeReached, "group %s has reached its maximum size", g.id)
	}
	return nil
}

// find returns the member that sent a request, or nil if it is new.
func (c *consumerGroup) find(id string, instance *string, joins bool) (*consumerMember, error) {
	if c == nil {
		return nil, nil
	}
	mem := c.members[id]
	if instance != nil {
		mem = c.members[c.instances[*instance]]
	}
	switch {
	case mem == nil && joins:
		return nil, nil
	case mem == nil:
		return nil, protocol.Errorf(protocol.UnknownMemberID, "there is no member %s", id)
	case mem.id == id:
		return mem, nil
	case !joins:
		return nil, protocol.Errorf(protocol.FencedInstanceID, "instance %s now belongs to member %s", *instance, mem.id)
	}
	return mem, nil
}

// accepts reports whether epoch is valid for the member: its current epoch, or its previous epoch
// if it missed the response that advanced it.
func (s standing) accepts(epoch int32, owned ownership) bool {
	return epoch == s.epoch || epoch == s.previous && owned != nil && len(owned.without(s.assigned).without(s.revoked)) == 0
}

func ownedOf(req *kmsg.ConsumerGroupHeartbeatRequest) ownership {
	if req.Topics == nil {
		return nil
	}
	var ps []partition
	for _, t := range req.Topics {
		for _, i := range t.Partitions {
			ps = append(ps, partition{t.TopicID, i})
		}
	}
	owned := newPartitions(ps)
	return &owned
}

// update applies a request's fields. Omitted fields keep their values.
func (s *subscription) update(req *kmsg.ConsumerGroupHeartbeatRequest, client ClientInfo) {
	s.clientID, s.clientHost, s.classic = client.ID, client.Host, nil
	if req.InstanceID != nil {
		s.instance = req.InstanceID
	}
	if req.RackID != nil {
		s.rack = req.RackID
	}
	if req.RebalanceTimeoutMillis >= 0 {
		s.rebalanceTimeout = time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond
	}
	if req.SubscribedTopicNames != nil {
		s.topics = sortedNames(req.SubscribedTopicNames)
	}
	if req.SubscribedTopicRegex != nil {
		s.regex = *req.SubscribedTopicRegex
	}
	if req.ServerAssignor != nil {
		s.assignor = *req.ServerAssignor
	}
}

// sortedNames returns nil for an empty list, to match a decoded record.
func sortedNames(names []string) []string {
	if len(names) == 0 {
		return nil
	}
	names = slices.Clone(names)
	slices.Sort(names)
	return slices.Compact(names)
}

// leaveConsumers removes a member. A static member may announce that it will return, in which
// case its partitions are reserved until its session expires.
func (m *machine) leaveConsumers(t *coordinator.Turn, g *group, req *kmsg.ConsumerGroupHeartbeatRequest, r coordinator.Reply[*kmsg.ConsumerGroupHeartbeatResponse]) {
	mem, err := g.consumer.find(req.MemberID, req.InstanceID, false)
	if err != nil {
		r.Fail(err)
		return
	}
	if req.MemberEpoch == epochStaticLeave {
		away := standing{epoch: epochStaticLeave, previous: epochStaticLeave, assigned: mem.assigned}
		t.Write(consumerKey(consumerCurrentKey, g.id, mem.id), standingValue(away))
		t.OnApplied(func(error) {
			m.watch(t.Now, g, mem)
			m.limitRevocation(t.Now, g, mem, false)
		})
	} else {
		m.log.Info("a member has left", "group", g.id, "member", mem.id)
		m.removeConsumers(t, g, mem)
	}
	r.SendCommitted(t, m.heartbeatResponse(mem.id, req.MemberEpoch))
}
