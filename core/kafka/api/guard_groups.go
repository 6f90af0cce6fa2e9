package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
)

func (c access) describeGroups(req *kmsg.DescribeGroupsRequest, next func() *kmsg.DescribeGroupsResponse) *kmsg.DescribeGroupsResponse {
	resp, denied := without(&req.Groups, next, func(id string) bool { return c.denies(acl.Describe, groupNamed(id)) })
	for _, id := range denied {
		resp.Groups = append(resp.Groups, kmsg.DescribeGroupsResponseGroup{Group: id, ErrorCode: groupDenied, AuthorizedOperations: notComputed})
	}
	return resp
}

func (c access) deleteGroups(req *kmsg.DeleteGroupsRequest, next func() *kmsg.DeleteGroupsResponse) *kmsg.DeleteGroupsResponse {
	resp, denied := without(&req.Groups, next, func(id string) bool { return c.denies(acl.Delete, groupNamed(id)) })
	for _, id := range denied {
		resp.Groups = append(resp.Groups, kmsg.DeleteGroupsResponseGroup{Group: id, ErrorCode: groupDenied})
	}
	return resp
}

func (c access) listGroups(req *kmsg.ListGroupsRequest, next func() *kmsg.ListGroupsResponse) *kmsg.ListGroupsResponse {
	resp := next()
	if !c.may(acl.Describe, acl.TheCluster) {
		resp.Groups = slices.DeleteFunc(resp.Groups, func(g kmsg.ListGroupsResponseGroup) bool { return !c.may(acl.Describe, groupNamed(g.Group)) })
	}
	return resp
}

// consumerGroupHeartbeat checks the topics subscribed to by name. The coordinator checks topics
// matched by a regular expression.
func (c access) consumerGroupHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) error {
	return c.subscribes(req.Group, req.SubscribedTopicNames)
}

func (c access) subscribes(group string, topics []string) error {
	if err := c.require(acl.Read, groupNamed(group)); err != nil {
		return err
	}
	for _, name := range topics {
		if err := c.require(acl.Describe, topicNamed(name)); err != nil {
			return err
		}
	}
	return nil
}

const hiddenTopics = "not authorized: the request requires the describe permission on every topic of the group"

func (c access) consumerGroupDescribe(req *kmsg.ConsumerGroupDescribeRequest, next func() *kmsg.ConsumerGroupDescribeResponse) *kmsg.ConsumerGroupDescribeResponse {
	resp, denied := without(&req.Groups, next, func(id string) bool { return c.denies(acl.Describe, groupNamed(id)) })
	for i, g := range resp.Groups {
		if slices.ContainsFunc(g.Members, c.hidesTopicOf) {
			resp.Groups[i] = kmsg.ConsumerGroupDescribeResponseGroup{
				Group: g.Group, ErrorCode: topicDenied, AuthorizedOperations: notComputed,
				ErrorMessage: new(hiddenTopics),
			}
		}
	}
	for _, id := range denied {
		resp.Groups = append(resp.Groups, kmsg.ConsumerGroupDescribeResponseGroup{Group: id, ErrorCode: groupDenied, AuthorizedOperations: notComputed})
	}
	return resp
}

func (c access) hidesTopicOf(m kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
	for _, t := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) {
		if t.Topic != "" && c.hides(t.Topic) { // a deleted topic has no name
			return true
		}
	}
	return slices.ContainsFunc(m.SubscribedTopics, c.hides)
}
