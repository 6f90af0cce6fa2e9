package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

const sessionMillis = 2000

// member is a member of the group, in the classic protocol or the KIP-848 one. It commits
// offsets for its partitions, and now and then restarts under a new id.
type member struct {
	*client
	coordinator int32 // 0 if unknown
	id          string
	epoch       int32               // or generation; 0 if it has to join
	owned       map[int32]time.Time // when it received each partition
}

func (m *member) step(ctx context.Context) (err error) {
	if m.coordinator == 0 {
		if m.coordinator, err = m.findCoordinator(ctx); err != nil {
			return err
		}
	}
	if m.rand.IntN(40) == 0 {
		m.trace.add(m.name, groupPartition, "restarts")
		m.id, m.epoch, m.owned = "", 0, nil
	}
	// The commit comes first: after a pause the member's assignment may be outdated.
	if err = m.commit(ctx); err == nil || refused(err, protocol.StaleMemberEpoch) {
		err = m.heartbeat(ctx)
	}
	switch {
	case err == nil:
		return nil
	case refused(err, protocol.UnknownMemberID, protocol.GroupIDNotFound):
		m.id, m.epoch, m.owned = "", 0, nil
	case refused(err, protocol.RebalanceInProgress, protocol.IllegalGeneration, protocol.FencedMemberEpoch):
		m.epoch, m.owned = 0, nil
	default:
		m.coordinator = 0
	}
	m.trace.add(m.name, groupPartition, "request fails: %v", err)
	return err
}

func (m *member) heartbeat(ctx context.Context) error {
	switch {
	case !m.plan.classicGroup:
		return m.reconcile(ctx)
	case m.epoch == 0:
		return m.join(ctx)
	}
	resp, err := call[*kmsg.HeartbeatResponse](ctx, m.client, m.coordinator, 4, &kmsg.HeartbeatRequest{Group: group, MemberID: m.id, Generation: m.epoch})
	return cmp.Or(err, errorOf(resp.ErrorCode))
}

// reconcile sends a KIP-848 heartbeat, which also confirms the last assignment.
func (m *member) reconcile(ctx context.Context) error {
	if m.id == "" {
		m.id = fmt.Sprintf("member-%08x", m.rand.Uint32())
	}
	req := &kmsg.ConsumerGroupHeartbeatRequest{
		Group: group, MemberID: m.id, MemberEpoch: m.epoch, RebalanceTimeoutMillis: sessionMillis,
		SubscribedTopicNames: []string{topic}, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{},
	}
	if len(m.owned) > 0 {
		req.Topics = append(req.Topics, kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: m.topicID, Partitions: m.partitions()})
	}
	resp, err := call[*kmsg.ConsumerGroupHeartbeatResponse](ctx, m.client, m.coordinator, 1, req)
	if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
		return err
	}
	m.epoch = resp.MemberEpoch
	if resp.Assignment != nil {
		var assigned []int32
		for _, t := range resp.Assignment.Topics {
			assigned = append(assigned, t.Partitions...)
		}
		m.own(assigned)
	}
	return nil
}

// join takes part in a classic rebalance. An assignment has one byte per partition.
func (m *member) join(ctx context.Context) error {
	joined, err := call[*kmsg.JoinGroupResponse](ctx, m.client, m.coordinator, 6, &kmsg.JoinGroupRequest{
		Group: group, MemberID: m.id, SessionTimeoutMillis: sessionMillis, RebalanceTimeoutMillis: sessionMillis,
		ProtocolType: "sim", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "rotate"}},
	})
	err = cmp.Or(err, errorOf(joined.ErrorCode))
	if m.id == "" && refused(err, protocol.MemberIDRequired) {
		m.id = joined.MemberID
		return m.join(ctx)
	}
	if err != nil {
		return err
	}
	req := &kmsg.SyncGroupRequest{Group: group, MemberID: m.id, Generation: joined.Generation}
	for i, other := range joined.Members { // only the leader receives them
		share := kmsg.SyncGroupRequestGroupAssignment{MemberID: other.MemberID}
		for p := range partitions {
			if (p+int(joined.Generation))%len(joined.Members) == i {
				share.MemberAssignment = append(share.MemberAssignment, byte(p))
			}
		}
		req.GroupAssignment = append(req.GroupAssignment, share)
	}
	synced, err := call[*kmsg.SyncGroupResponse](ctx, m.client, m.coordinator, 4, req)
	if err := cmp.Or(err, errorOf(synced.ErrorCode)); err != nil {
		return err
	}
	var assigned []int32
	for _, p := range synced.MemberAssignment {
		assigned = append(assigned, int32(p))
	}
	m.epoch = joined.Generation
	m.own(assigned)
	return nil
}

func (m *member) partitions() []int32 { return slices.Sorted(maps.Keys(m.owned)) }

func (m *member) own(assigned []int32) {
	owned := map[int32]time.Time{}
	for _, p := range assigned {
		owned[p] = cmp.Or(m.owned[p], time.Now())
	}
	if !maps.Equal(owned, m.owned) {
		m.trace.add(m.name, groupPartition, "broker %d assigns partitions %v to %s in epoch %d", m.coordinator, assigned, m.id, m.epoch)
	}
	m.owned = owned
}

// commit uses the time as the offset, so that later commits have higher offsets.
// It names a leader epoch, or the coordinator would move such an offset back into the log after an unclean election.
func (m *member) commit(ctx context.Context) error {
	if len(m.owned) == 0 {
		return nil
	}
	sent, offset := time.Now(), time.Since(m.trace.began).Microseconds()
	offsets := kmsg.OffsetCommitRequestTopic{Topic: topic}
	for _, p := range m.partitions() {
		offsets.Partitions = append(offsets.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: p, Offset: offset, LeaderEpoch: 0})
	}
	resp, err := call[*kmsg.OffsetCommitResponse](ctx, m.client, m.coordinator, 9, &kmsg.OffsetCommitRequest{
		Group: group, MemberID: m.id, Generation: m.epoch, Topics: []kmsg.OffsetCommitRequestTopic{offsets},
	})
	for i, p := range m.partitions() {
		if err == nil {
			err = errorOf(resp.Topics[0].Partitions[i].ErrorCode)
		}
		if err != nil {
			m.history.mayHaveCommitted(p, offset)
			continue
		}
		m.trace.add(m.name, groupPartition, "broker %d commits %d for partition %d in epoch %d", m.coordinator, offset, p, m.epoch)
		m.history.committed(p, offset, tenure{m.name, m.owned[p], sent})
	}
	return err
}
