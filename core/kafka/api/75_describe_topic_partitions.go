package api

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

// describeTopicPartitions answers DescribeTopicPartitions (key 75, KIP-966), v0: topics sorted by
// name, one page of partitions at a time. An empty list of topics means all topics.
func (a *metadataAPI) describeTopicPartitions(_ context.Context, s *Session, req *kmsg.DescribeTopicPartitionsRequest) (*kmsg.DescribeTopicPartitionsResponse, error) {
	img := a.images.Current()
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	c := a.auth.access(s, img)
	names := topicsToDescribe(c, req)
	var cursor kmsg.DescribeTopicPartitionsRequestCursor
	if req.Cursor != nil {
		cursor = *req.Cursor
	}
	at, listed := slices.BinarySearch(names, cursor.Topic)
	if cursor.Partition < 0 || req.Cursor != nil && len(req.Topics) > 0 && !listed {
		for _, t := range req.Topics {
			resp.Topics = append(resp.Topics, undescribedTopic(t.Topic, protocol.InvalidRequest))
		}
		return resp, nil
	}
	room := a.self.pageSize(img, req)
	for _, name := range names[at:] {
		t, code := c.findTopic(name)
		if code != protocol.None {
			resp.Topics = append(resp.Topics, undescribedTopic(name, code))
			continue
		}
		from := 0
		if name == cursor.Topic {
			from = min(int(cursor.Partition), len(t.Partitions))
		}
		to := min(from+room, len(t.Partitions))
		if room > 0 {
			out := a.describePartitions(img, t, from, to, s.Listener)
			out.AuthorizedOperations = c.operations(true, topicNamed(name))
			resp.Topics = append(resp.Topics, out)
		}
		if to < len(t.Partitions) {
			resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name, Partition: int32(to)}
			break
		}
		room -= to - from
	}
	return resp, nil
}

// topicsToDescribe returns sorted, distinct names.
func topicsToDescribe(c access, req *kmsg.DescribeTopicPartitionsRequest) (names []string) {
	for _, t := range req.Topics {
		names = append(names, t.Topic)
	}
	if len(names) == 0 {
		for t := range c.img.Topics() {
			if !c.hides(t.Name) {
				names = append(names, t.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func undescribedTopic(name string, code protocol.ErrorCode) kmsg.DescribeTopicPartitionsResponseTopic {
	return kmsg.DescribeTopicPartitionsResponseTopic{Topic: &name, ErrorCode: int16(code), AuthorizedOperations: notComputed}
}

func (a *metadataAPI) describePartitions(img *metadata.Image, t *metadata.Topic, from, to int, listener string) kmsg.DescribeTopicPartitionsResponseTopic {
	out := kmsg.DescribeTopicPartitionsResponseTopic{Topic: &t.Name, TopicID: t.ID, IsInternal: settings.IsInternalTopic(t.Name)}
	for i, p := range t.Partitions[from:to] {
		leader, epoch := a.leaders(t.ID, int32(from+i), p)
		part := kmsg.DescribeTopicPartitionsResponseTopicPartition{
			Partition: int32(from + i), LeaderID: leader, LeaderEpoch: epoch,
			Replicas: p.Replicas, ISR: withLeader(p, leader), OfflineReplicas: offline(img, p.Replicas),
			EligibleLeaderReplicas: append([]int32{}, p.ELR...), LastKnownELR: []int32{}, // the Java client fails on null
		}
		if _, ok := endpointOf(img, leader, listener); !ok {
			part.LeaderID = metadata.NoLeader
		}
		out.Partitions = append(out.Partitions, part)
	}
	return out
}
