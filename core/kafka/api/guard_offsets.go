package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
)

func (c access) offsetCommit(req *kmsg.OffsetCommitRequest, next func() *kmsg.OffsetCommitResponse) *kmsg.OffsetCommitResponse {
	code := topicDenied
	if c.denies(acl.Read, groupNamed(req.Group)) {
		code, next = groupDenied, kmsg.NewPtrOffsetCommitResponse // skip the handler even if there are no topics
	}
	resp, denied := without(&req.Topics, next, func(t kmsg.OffsetCommitRequestTopic) bool {
		return code == groupDenied || c.denies(acl.Read, topicNamed(t.Topic))
	})
	for _, t := range denied {
		out := kmsg.OffsetCommitResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.OffsetCommitResponseTopicPartition{
				Partition: p.Partition, ErrorCode: code,
			})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func (c access) offsetDelete(req *kmsg.OffsetDeleteRequest, next func() *kmsg.OffsetDeleteResponse) *kmsg.OffsetDeleteResponse {
	if c.denies(acl.Delete, groupNamed(req.Group)) {
		return &kmsg.OffsetDeleteResponse{ErrorCode: groupDenied}
	}
	resp, denied := without(&req.Topics, next, func(t kmsg.OffsetDeleteRequestTopic) bool {
		return c.denies(acl.Read, topicNamed(t.Topic))
	})
	for _, t := range denied {
		out := kmsg.OffsetDeleteResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.OffsetDeleteResponseTopicPartition{
				Partition: p.Partition, ErrorCode: topicDenied,
			})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// firstBatchedOffsetFetch is the first version of OffsetFetch with a list of groups.
const firstBatchedOffsetFetch = 8

// offsetFetch refuses hidden topics that are requested by name, and omits them from a request for
// all topics.
func (c access) offsetFetch(req *kmsg.OffsetFetchRequest, next func() *kmsg.OffsetFetchResponse) *kmsg.OffsetFetchResponse {
	if req.Version < firstBatchedOffsetFetch {
		return c.singleGroupOffsetFetch(req, next)
	}
	resp, denied := without(&req.Groups, next, func(g kmsg.OffsetFetchRequestGroup) bool { return c.denies(acl.Describe, groupNamed(g.Group)) })
	for i := range resp.Groups { // in request order
		g := &resp.Groups[i]
		g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool { return c.hides(t.Topic) })
		for _, t := range req.Groups[i].Topics {
			if g.ErrorCode != 0 || !c.denies(acl.Describe, topicNamed(t.Topic)) {
				continue
			}
			out := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				out.Partitions = append(out.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(noOffset(p, topicDenied)))
			}
			g.Topics = append(g.Topics, out)
		}
	}
	for _, g := range denied {
		resp.Groups = append(resp.Groups, kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: groupDenied})
	}
	return resp
}

func (c access) singleGroupOffsetFetch(req *kmsg.OffsetFetchRequest, next func() *kmsg.OffsetFetchResponse) *kmsg.OffsetFetchResponse {
	resp, code := &kmsg.OffsetFetchResponse{ErrorCode: groupDenied}, groupDenied
	if !c.denies(acl.Describe, groupNamed(req.Group)) {
		resp, code = next(), topicDenied
	}
	resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.OffsetFetchResponseTopic) bool { return c.hides(t.Topic) })
	if resp.ErrorCode != 0 && req.Version >= 2 { // v1 has errors only in its partitions
		return resp
	}
	for _, t := range req.Topics {
		if code == groupDenied || c.denies(acl.Describe, topicNamed(t.Topic)) {
			out := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
			for _, p := range t.Partitions {
				out.Partitions = append(out.Partitions, noOffset(p, code))
			}
			resp.Topics = append(resp.Topics, out)
		}
	}
	return resp
}

func noOffset(partition int32, code int16) kmsg.OffsetFetchResponseTopicPartition {
	return kmsg.OffsetFetchResponseTopicPartition{Partition: partition, ErrorCode: code, Offset: -1, LeaderEpoch: -1, Metadata: new("")}
}
