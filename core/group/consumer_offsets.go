package group

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/protocol"
)

// commitHasMemberEpoch is the version of OffsetCommit that members of the new protocol must use:
// earlier versions cannot report a stale epoch.
const commitHasMemberEpoch = 9

// checkConsumerCommit checks whether the sender may commit for a consumer group that has members.
func (m *machine) checkConsumerCommit(t *coordinator.Turn, g *group, req *kmsg.OffsetCommitRequest) protocol.ErrorCode {
	mem, code := g.consumer.committer(req, m.images.Current())
	switch {
	case code != protocol.None:
		return code
	case mem.classic == nil && req.Version < commitHasMemberEpoch:
		return protocol.UnsupportedVersion
	case mem.classic != nil:
		m.watch(t.Now, g, mem)
	}
	return protocol.None
}

// checkConsumerTxnCommit is checkConsumerCommit for offsets in a transaction. Producers see an old
// epoch as an old generation.
func (m *machine) checkConsumerTxnCommit(t *coordinator.Turn, g *group, req *kmsg.OffsetCommitRequest) protocol.ErrorCode {
	mem, code := g.consumer.committer(req, m.images.Current())
	switch {
	case code == protocol.StaleMemberEpoch:
		return protocol.IllegalGeneration
	case code == protocol.None && mem.classic != nil:
		m.watch(t.Now, g, mem)
	}
	return code
}

// committer returns the committing member. A heartbeat may advance its epoch while the commit is
// in flight, so an older epoch is valid for partitions that it has owned ever since (KIP-1251).
func (c *consumerGroup) committer(req *kmsg.OffsetCommitRequest, img *metadata.Image) (*consumerMember, protocol.ErrorCode) {
	mem, err := c.find(req.MemberID, req.InstanceID, false)
	if err == nil && req.Generation < mem.epoch && mem.ownedThroughout(req, img) {
		return mem, protocol.None
	}
	return c.inEpoch(req.MemberID, req.InstanceID, req.Generation)
}

// ownedThroughout reports whether the member has owned every partition of req since req's epoch.
func (s standing) ownedThroughout(req *kmsg.OffsetCommitRequest, img *metadata.Image) bool {
	for _, rt := range req.Topics {
		topic, ok := img.Topic(rt.Topic)
		if !ok {
			return false
		}
		for _, rp := range rt.Partitions {
			if since, owned := s.since[partition{topic.ID, rp.Partition}]; !owned || req.Generation < since {
				return false
			}
		}
	}
	return true
}

// inEpoch returns the member of an offset request if its epoch matches.
func (c *consumerGroup) inEpoch(id string, instance *string, epoch int32) (*consumerMember, protocol.ErrorCode) {
	mem, err := c.find(id, instance, false)
	switch {
	case err != nil:
		return nil, protocol.CodeOf(err)
	case mem.epoch == epoch:
		return mem, protocol.None
	case mem.classic != nil:
		return nil, protocol.IllegalGeneration
	default:
		return nil, protocol.StaleMemberEpoch
	}
}

// checkFetch checks whether a member may fetch the offsets of its group. A member with a stale
// epoch may no longer own the partitions.
func (m *machine) checkFetch(rg *kmsg.OffsetFetchRequestGroup) protocol.ErrorCode {
	g := m.groups[rg.Group]
	if g == nil || g.consumer == nil {
		return protocol.None
	}
	_, code := g.consumer.inEpoch(deref(rg.MemberID), nil, rg.MemberEpoch)
	return code
}

// checkFetch asks the group's shard before the offsets are fetched, if the request names a member.
func (c *Coordinator) checkFetch(ctx context.Context, rg *kmsg.OffsetFetchRequestGroup) protocol.ErrorCode {
	if rg.MemberID == nil {
		return protocol.None
	}
	code, err := on(ctx, c, rg.Group, func(m *machine, _ *coordinator.Turn, r coordinator.Reply[protocol.ErrorCode]) {
		r.Send(m.checkFetch(rg))
	})
	if err != nil {
		return protocol.None // the fetch fails in the same way and reports the error
	}
	return code
}
