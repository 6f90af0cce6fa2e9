package group

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/protocol"
)

// OffsetCommit answers OffsetCommit (key 8), v2 to v10. It waits until the offsets
// are committed on the in-sync replicas.
//
//	v5  no per-request retention time
//	v6  leader epochs (KIP-320)
func (c *Coordinator) OffsetCommit(ctx context.Context, req *kmsg.OffsetCommitRequest) *kmsg.OffsetCommitResponse {
	img := c.images.Current()
	resp, err := on(ctx, c, req.Group, func(m *machine, t *coordinator.Turn, r coordinator.Reply[*kmsg.OffsetCommitResponse]) {
		m.commit(t, req, false, img, r)
	})
	if err != nil {
		return refuseCommit(req, c.codeOf(err))
	}
	return resp
}

// fetchManyGroups is the first version of OffsetFetch that names several groups.
const fetchManyGroups = 8

// OffsetFetch answers OffsetFetch (key 9), v1 to v10.
//
//	v2  null topics ask for all of them
//	v7  require_stable: offsets that an open transaction may change are not final (KIP-447)
//	v8  several groups at once (KIP-709)
//	v9  member epochs, which are checked for consumer groups (KIP-848)
func (c *Coordinator) OffsetFetch(ctx context.Context, req *kmsg.OffsetFetchRequest) *kmsg.OffsetFetchResponse {
	resp := kmsg.NewPtrOffsetFetchResponse()
	resp.Version = req.Version
	if req.Version < fetchManyGroups {
		c.fetchOneGroup(ctx, req, resp)
		return resp
	}
	for _, rg := range req.Groups {
		g := kmsg.NewOffsetFetchResponseGroup()
		code := c.checkFetch(ctx, &rg)
		if code == protocol.None {
			g.Topics, code = c.fetch(ctx, rg.Group, rg.Topics, req.RequireStable)
		}
		g.Group, g.ErrorCode = rg.Group, int16(code)
		resp.Groups = append(resp.Groups, g)
	}
	return resp
}

// checkFetch asks the group's shard before the offsets are fetched, if the request names a member.
func (c *Coordinator) checkFetch(ctx context.Context, rg *kmsg.OffsetFetchRequestGroup) protocol.ErrorCode {
	if rg.MemberID == nil {
		return protocol.None
	}
	code, err := on(ctx, c, rg.Group, func(m *machine, _ *coordinator.Turn, r coordinator.Reply[protocol.ErrorCode]) {
		code := protocol.None
		if owner, ok := m.groups.find(rg.Group).(offsetOwner); ok {
			code = owner.checkFetch(*rg.MemberID, rg.MemberEpoch)
		}
		r.Send(code)
	})
	if err != nil {
		return protocol.None // the fetch fails in the same way and reports the error
	}
	return code
}

func (c *Coordinator) fetch(ctx context.Context, group string, topics []kmsg.OffsetFetchRequestGroupTopic, stable bool) ([]kmsg.OffsetFetchResponseGroupTopic, protocol.ErrorCode) {
	img := c.images.Current()
	found, err := on(ctx, c, group, func(m *machine, t *coordinator.Turn, r coordinator.Reply[fetched]) {
		response := m.offsets.fetch(group, topics, stable, img)
		r.SendCommitted(t, fetched{response, m.offsets.doubtful(group, response, img)})
	})
	if err != nil {
		return nil, c.fetchCode(err)
	}
	// A consumer names its partitions. A tool that lists all offsets must also work while a partition has no leader.
	if err := c.rewind(ctx, found.doubtful); err != nil && topics != nil {
		return nil, c.fetchCode(err)
	}
	return found.response, protocol.None
}

// fetched is what a shard knows of a group's offsets.
type fetched struct {
	response []kmsg.OffsetFetchResponseGroupTopic
	doubtful []doubtfulOffset
}

func (c *Coordinator) fetchCode(err error) protocol.ErrorCode {
	code := c.codeOf(err)
	if code == protocol.CoordinatorNotAvailable {
		// Consumers treat that code as fatal here, but recover from a lost coordinator.
		return protocol.NotCoordinator
	}
	return code
}

// fetchOneGroup is OffsetFetch up to v7.
func (c *Coordinator) fetchOneGroup(ctx context.Context, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	found, code := c.fetch(ctx, req.Group, newerTopics(req.Topics), req.RequireStable)
	resp.ErrorCode = int16(code)
	if code != protocol.None && req.Version < 2 { // only the partitions have an error field
		found = failedTopics(newerTopics(req.Topics), code)
	}
	for _, ft := range found {
		t := kmsg.NewOffsetFetchResponseTopic()
		t.Topic = ft.Topic
		for _, fp := range ft.Partitions {
			p := kmsg.NewOffsetFetchResponseTopicPartition()
			p.Partition, p.Offset, p.LeaderEpoch, p.Metadata, p.ErrorCode = fp.Partition, fp.Offset, fp.LeaderEpoch, fp.Metadata, fp.ErrorCode
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
}

// newerTopics converts the topics of older requests to the v8 form.
func newerTopics(old []kmsg.OffsetFetchRequestTopic) []kmsg.OffsetFetchRequestGroupTopic {
	if old == nil {
		return nil
	}
	topics := make([]kmsg.OffsetFetchRequestGroupTopic, 0, len(old))
	for _, rt := range old {
		t := kmsg.NewOffsetFetchRequestGroupTopic()
		t.Topic, t.Partitions = rt.Topic, rt.Partitions
		topics = append(topics, t)
	}
	return topics
}

func failedTopics(topics []kmsg.OffsetFetchRequestGroupTopic, code protocol.ErrorCode) []kmsg.OffsetFetchResponseGroupTopic {
	out := make([]kmsg.OffsetFetchResponseGroupTopic, 0, len(topics))
	for _, rt := range topics {
		t := kmsg.NewOffsetFetchResponseGroupTopic()
		t.Topic = rt.Topic
		for _, partition := range rt.Partitions {
			p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
			p.Partition, p.Offset, p.LeaderEpoch, p.ErrorCode = partition, noOffset, -1, int16(code)
			t.Partitions = append(t.Partitions, p)
		}
		out = append(out, t)
	}
	return out
}

// OffsetDelete answers OffsetDelete (key 47), v0 (KIP-496).
func (c *Coordinator) OffsetDelete(ctx context.Context, req *kmsg.OffsetDeleteRequest) *kmsg.OffsetDeleteResponse {
	img := c.images.Current()
	resp, err := on(ctx, c, req.Group, func(m *machine, t *coordinator.Turn, r coordinator.Reply[*kmsg.OffsetDeleteResponse]) {
		codes, code := m.removeOffsets(t, req, img)
		r.SendCommitted(t, offsetDeleteResponse(req, codes, code))
	})
	if err != nil {
		return offsetDeleteResponse(req, nil, c.codeOf(err))
	}
	return resp
}

func offsetDeleteResponse(req *kmsg.OffsetDeleteRequest, codes [][]protocol.ErrorCode, code protocol.ErrorCode) *kmsg.OffsetDeleteResponse {
	resp := kmsg.NewPtrOffsetDeleteResponse()
	resp.Version, resp.ErrorCode = req.Version, int16(code)
	for i := range codes {
		t := kmsg.NewOffsetDeleteResponseTopic()
		t.Topic = req.Topics[i].Topic
		for j, rp := range req.Topics[i].Partitions {
			p := kmsg.NewOffsetDeleteResponseTopicPartition()
			p.Partition, p.ErrorCode = rp.Partition, int16(codes[i][j])
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}
