package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// commitHasMemberEpoch is the version of OffsetCommit that members of the new protocol must use:
// earlier versions cannot report a stale epoch.
const commitHasMemberEpoch = 9

// checkCommit lets a consumer that assigns its own partitions commit while the group is empty.
func (c *consumerGroup) checkCommit(now time.Time, req *kmsg.OffsetCommitRequest, transactional bool) protocol.ErrorCode {
	if !transactional && req.Generation < 0 && c.isEmpty() {
		return protocol.None
	}
	mem, code := c.committer(req, c.images.Current())
	switch {
	case transactional && code == protocol.StaleMemberEpoch && req.Version < commitHasMemberEpoch: // older producers know only generations
		return protocol.IllegalGeneration
	case code == protocol.StaleMemberEpoch && req.Version < commitHasMemberEpoch:
		return protocol.UnsupportedVersion
	case code != protocol.None:
		return code
	case mem.classic != nil:
		c.watch(now, mem)
	case !transactional && req.Version < commitHasMemberEpoch:
		return protocol.UnsupportedVersion
	}
	return protocol.None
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
func (s currentAssignment) ownedThroughout(req *kmsg.OffsetCommitRequest, img *metadata.Image) bool {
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

// checkFetch refuses a member with a stale epoch, which may no longer own the partitions.
func (c *consumerGroup) checkFetch(member string, epoch int32) protocol.ErrorCode {
	_, code := c.inEpoch(member, nil, epoch)
	return code
}

func (c *consumerGroup) checkOffsetDelete() (subscriptions, protocol.ErrorCode) {
	return c.subscriptions(), protocol.None
}

func (c *consumerGroup) retention() retention { return retention{kept: c.subscriptions()} }
