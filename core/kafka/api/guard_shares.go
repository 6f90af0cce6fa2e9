package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
)

func (c access) shareGroupHeartbeat(req *kmsg.ShareGroupHeartbeatRequest) error {
	return c.subscribes(req.GroupID, req.SubscribedTopicNames)
}

func (c access) shareGroupDescribe(req *kmsg.ShareGroupDescribeRequest, next func() *kmsg.ShareGroupDescribeResponse) *kmsg.ShareGroupDescribeResponse {
	resp, denied := without(&req.GroupIDs, next, func(id string) bool { return c.denies(acl.Describe, groupNamed(id)) })
	for i, g := range resp.Groups {
		if slices.ContainsFunc(g.Members, func(m kmsg.ShareGroupDescribeResponseGroupMember) bool {
			return slices.ContainsFunc(m.SubscribedTopicNames, c.hides) // its assignment has no other topics
		}) {
			resp.Groups[i] = kmsg.ShareGroupDescribeResponseGroup{GroupID: g.GroupID, ErrorCode: topicDenied, AuthorizedOperations: notComputed, ErrorMessage: new(hiddenTopics)}
		}
	}
	for _, id := range denied {
		resp.Groups = append(resp.Groups, kmsg.ShareGroupDescribeResponseGroup{GroupID: id, ErrorCode: groupDenied, AuthorizedOperations: notComputed})
	}
	return resp
}

func (c access) alterShareGroupOffsets(req *kmsg.AlterShareGroupOffsetsRequest, next func() *kmsg.AlterShareGroupOffsetsResponse) *kmsg.AlterShareGroupOffsetsResponse {
	if c.denies(acl.Read, groupNamed(req.GroupID)) {
		return &kmsg.AlterShareGroupOffsetsResponse{ErrorCode: groupDenied}
	}
	resp, denied := without(&req.Topics, next, func(t kmsg.AlterShareGroupOffsetsRequestTopic) bool { return c.denies(acl.Read, topicNamed(t.Topic)) })
	for _, t := range denied {
		out := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: topicDenied})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func (c access) deleteShareGroupOffsets(req *kmsg.DeleteShareGroupOffsetsRequest, next func() *kmsg.DeleteShareGroupOffsetsResponse) *kmsg.DeleteShareGroupOffsetsResponse {
	if c.denies(acl.Delete, groupNamed(req.GroupID)) {
		return &kmsg.DeleteShareGroupOffsetsResponse{ErrorCode: groupDenied}
	}
	resp, denied := without(&req.Topics, next, func(t kmsg.DeleteShareGroupOffsetsRequestTopic) bool { return c.denies(acl.Read, topicNamed(t.Topic)) })
	for _, t := range denied {
		resp.Topics = append(resp.Topics, kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: t.Topic, ErrorCode: topicDenied})
	}
	return resp
}
