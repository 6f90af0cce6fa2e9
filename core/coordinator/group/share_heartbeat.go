package group

import (
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

type shareReply = coordinator.Reply[*kmsg.ShareGroupHeartbeatResponse]

// Limits on what a member says of itself. Ids are part of keys, and the subscription is written with each new epoch.
const (
	maxShareIDBytes           = 255
	maxShareSubscriptionBytes = 256 << 10
)

func checkShareHeartbeat(req *kmsg.ShareGroupHeartbeatRequest) error {
	var problem string
	switch {
	case strings.TrimSpace(req.GroupID) == "":
		problem = "the group id is empty"
	case strings.TrimSpace(req.MemberID) == "":
		problem = "the member id is empty"
	case req.RackID != nil && strings.TrimSpace(*req.RackID) == "":
		problem = "the rack id is empty"
	case len(req.MemberID) > maxShareIDBytes || len(deref(req.RackID)) > maxShareIDBytes:
		problem = "the member id and the rack id may have at most 255 bytes"
	case req.MemberEpoch < epochToLeave:
		problem = "the member epoch is invalid"
	case req.MemberEpoch == epochToJoin && len(req.SubscribedTopicNames) == 0:
		problem = "a joining member must subscribe to topics"
	case len(strings.Join(req.SubscribedTopicNames, ",")) > maxShareSubscriptionBytes:
		problem = "the names of the subscribed topics may have at most 256 KiB"
	default:
		return nil
	}
	return protocol.Errorf(protocol.InvalidRequest, "%s", problem)
}

// heartbeat handles joining, staying and leaving. The response has the member's assignment unless it knows it.
func (g *shareGroup) heartbeat(t *coordinator.Turn, req *kmsg.ShareGroupHeartbeatRequest, client ClientInfo, r shareReply) {
	m := g.members[req.MemberID]
	resp := kmsg.NewPtrShareGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &req.MemberID, req.MemberEpoch
	switch joins := req.MemberEpoch == epochToJoin; {
	case m == nil && !joins:
		r.Fail(protocol.Errorf(protocol.UnknownMemberID, "group %s has no member %s", g.id, req.MemberID))
		return
	case m == nil && len(g.members) >= g.cfg.MaxShareMembers:
		r.Fail(protocol.Errorf(protocol.GroupMaxSizeReached, "group %s has %d members; see group.share.max.size", g.id, len(g.members)))
		return
	case req.MemberEpoch == epochToLeave:
		g.log.Info("a member has left", "group", g.id, "member", m.id)
		g.remove(t, m)
		r.SendCommitted(t, resp)
		return
	case !joins && req.MemberEpoch != m.epoch && req.MemberEpoch != m.previous:
		r.Fail(protocol.Errorf(protocol.FencedMemberEpoch, "member %s is in epoch %d, not %d: rejoin", m.id, m.epoch, req.MemberEpoch))
		return
	}
	next := g.advance(t, req, client)
	resp.MemberEpoch, resp.HeartbeatIntervalMillis = next.epoch, int32(g.timing().heartbeat.Milliseconds())
	if req.SubscribedTopicNames != nil || req.MemberEpoch != m.epoch || !slices.Equal(m.assigned, next.assigned) {
		resp.Assignment = new(kmsg.ShareGroupHeartbeatResponseAssignment)
		for topic, indexes := range next.assigned.topics {
			resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions,
				kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: topic, Partitions: indexes})
		}
	}
	r.SendCommitted(t, resp)
}

// advance starts a new epoch if the member or the topics have changed, and moves the member to the group's epoch.
func (g *shareGroup) advance(t *coordinator.Turn, req *kmsg.ShareGroupHeartbeatRequest, client ClientInfo) shareMemberState {
	var before shareMemberState
	m, img := g.members[req.MemberID], g.images.Current()
	if m != nil {
		before = m.shareMemberState
		g.watch(t.Now, m)
	}
	next := before
	next.clientID, next.clientHost = client.ID, client.Host
	if req.RackID != nil {
		next.rack = req.RackID
	}
	if req.SubscribedTopicNames != nil {
		next.topics = sortedNames(req.SubscribedTopicNames)
	}
	epoch, targets := g.epoch, g.targets
	if resubscribed := !slices.Equal(before.topics, next.topics); resubscribed || img != g.seen || g.targetEpoch != g.epoch {
		all := g.subscribers(req.MemberID, next)
		if hash := hashShareTopics(img, all); resubscribed || hash != g.topicsHash {
			epoch++
			t.Write(consumerKey(shareEpochKey, g.id), epochValue(epoch, hash))
		}
		if epoch != g.targetEpoch {
			g.adoptSubscribed(t, img, all)
			targets = assignShares(img, all)
		}
	}
	if next.assigned = targets[req.MemberID]; next.epoch != epoch {
		next.epoch, next.previous = epoch, before.epoch
	}
	if !next.equal(before) {
		t.Write(consumerKey(shareMemberKey, g.id, req.MemberID), next.value())
	}
	t.OnApplied(func(err error) {
		if g, ok := g.groups.find(g.id).(*shareGroup); ok && err == nil { // the directory has its own copy of a new group
			g.targets, g.targetEpoch, g.seen = targets, epoch, img
			g.watch(t.Now, g.members[req.MemberID])
		}
	})
	return next
}

// subscribers returns all members in order, with one of them replaced or added.
func (g *shareGroup) subscribers(id string, s shareMemberState) []shareSubscriber {
	byID := map[string]shareMemberState{id: s}
	for other, m := range g.members {
		if other != id {
			byID[other] = m.shareMemberState
		}
	}
	all := make([]shareSubscriber, 0, len(byID))
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		previous, targeted := g.targets[id]
		if !targeted {
			previous = byID[id].assigned
		}
		all = append(all, shareSubscriber{id, byID[id].topics, previous})
	}
	return all
}

func (s shareMemberState) equal(other shareMemberState) bool {
	return s.epoch == other.epoch && deref(s.rack) == deref(other.rack) && s.clientID == other.clientID && s.clientHost == other.clientHost &&
		slices.Equal(s.topics, other.topics) && slices.Equal(s.assigned, other.assigned)
}

// remove removes a member. The next heartbeat of another one reassigns its partitions.
func (g *shareGroup) remove(t *coordinator.Turn, m *shareMember) {
	t.Write(consumerKey(shareMemberKey, g.id, m.id), nil)
	t.Write(consumerKey(shareEpochKey, g.id), epochValue(g.epoch+1, g.topicsHash))
}

func (g *shareGroup) expireMember(t *coordinator.Turn, m *shareMember) {
	if g.members[m.id] != m {
		return
	}
	g.log.Info("member removed", "group", g.id, "member", m.id, "reason", "its session has expired")
	g.remove(t, m)
	t.OnApplied(func(err error) {
		if err != nil {
			m.session.Set(t.Now.Add(writeRetry))
		}
	})
}
