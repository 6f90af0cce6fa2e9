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

// routeConsumerHeartbeat finds the group that a request is for. A join creates the group, or upgrades
// a classic group.
func routeConsumerHeartbeat(e *env, t *coordinator.Turn, req *kmsg.ConsumerGroupHeartbeatRequest, client ClientInfo, r coordinator.Reply[*kmsg.ConsumerGroupHeartbeatResponse]) {
	found := e.groups.find(req.Group)
	c, isConsumer := found.(*consumerGroup)
	classic, isClassic := found.(*classicGroup)
	switch {
	case isConsumer:
		c.consumerHeartbeat(t, req, client, r)
	case found != nil && !isClassic:
		r.Fail(protocol.Errorf(protocol.GroupIDNotFound, "group %s is not a consumer group: choose another group id", req.Group))
	case req.MemberEpoch != epochToJoin: // it can join again
		r.Fail(protocol.Errorf(protocol.UnknownMemberID, "group %s has no member %s", req.Group, req.MemberID))
	case !e.groups.admits(req.Group):
		r.Fail(protocol.Errorf(protocol.CoordinatorNotAvailable, "this broker has reached its limit of groups"))
	case isClassic && needsUpgrade(classic):
		upgrade(t, classic, r.Fail)
	default: // the records that this writes add the group to the directory
		newConsumerGroup(e, req.Group).consumerHeartbeat(t, req, client, r)
	}
}

// consumerHeartbeat handles joining, staying and leaving in the new protocol. The response includes
// the member's assignment if it is new to the member.
func (c *consumerGroup) consumerHeartbeat(t *coordinator.Turn, req *kmsg.ConsumerGroupHeartbeatRequest, client ClientInfo, r coordinator.Reply[*kmsg.ConsumerGroupHeartbeatResponse]) {
	if req.MemberEpoch < 0 {
		c.consumerLeave(t, req, r)
		return
	}
	s, err := c.stepOf(req, client)
	if err != nil {
		r.Fail(err)
		return
	}
	next := c.advance(t, s)
	resp := c.heartbeatResponse(s.id, next.epoch)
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

func (c *consumerGroup) heartbeatResponse(member string, epoch int32) *kmsg.ConsumerGroupHeartbeatResponse {
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &member, epoch
	resp.HeartbeatIntervalMillis = int32(c.timing().heartbeat.Milliseconds())
	return resp
}

// stepOf finds the member that sent a request, and its updated subscription.
func (c *consumerGroup) stepOf(req *kmsg.ConsumerGroupHeartbeatRequest, client ClientInfo) (memberStep, error) {
	s := memberStep{id: req.MemberID, owned: ownedOf(req), rejoins: req.MemberEpoch == epochToJoin}
	if s.id == "" {
		s.id = uuid.NewString()
	}
	before, err := c.find(s.id, req.InstanceID, s.rejoins)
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
	if s.subscription.regex != "" && c.cfg.Authorization(c.images.Current()).Enabled {
		s.subscription.principal = client.Principal
	}
	return s, c.checkSize(s)
}

// checkSize refuses a change that would exceed the group's size limits.
func (c *consumerGroup) checkSize(s memberStep) error {
	size := s.subscription.size()
	if c.unused() || s.before != nil && size <= s.before.size() {
		return nil
	}
	others := 0
	for _, mem := range c.members {
		if mem != s.before {
			others++
			size += mem.size()
		}
	}
	if others >= c.cfg.MaxConsumers || size > c.cfg.MaxGroupBytes {
		return protocol.Errorf(protocol.GroupMaxSizeReached, "group %s has reached its maximum size", c.id)
	}
	return nil
}

// find returns the member that sent a request, or nil if it is new.
func (c *consumerGroup) find(id string, instance *string, joins bool) (*consumerMember, error) {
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
func (s currentAssignment) accepts(epoch int32, owned ownership) bool {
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

// consumerLeave removes a member. A static member may announce that it will return, in which
// case its partitions are reserved until its session expires.
func (c *consumerGroup) consumerLeave(t *coordinator.Turn, req *kmsg.ConsumerGroupHeartbeatRequest, r coordinator.Reply[*kmsg.ConsumerGroupHeartbeatResponse]) {
	mem, err := c.find(req.MemberID, req.InstanceID, false)
	if err != nil {
		r.Fail(err)
		return
	}
	if req.MemberEpoch == epochStaticLeave {
		away := currentAssignment{epoch: epochStaticLeave, previous: epochStaticLeave, assigned: mem.assigned}
		t.Write(consumerKey(consumerCurrentKey, c.id, mem.id), currentAssignmentValue(away))
		t.OnApplied(func(error) {
			c.watch(t.Now, mem)
			c.limitRevocation(t.Now, mem, false)
		})
	} else {
		c.log.Info("a member has left", "group", c.id, "member", mem.id)
		c.remove(t, mem)
	}
	r.SendCommitted(t, c.heartbeatResponse(mem.id, req.MemberEpoch))
}
