package api

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/grouplag"
)

// describeShareGroupOffsets answers DescribeShareGroupOffsets (key 90), v0 to v1. A group without topics stands for all
// partitions that it has read. An offset or a lag that is not known is -1. grouplag.AskFinished adds the finished offsets.
//
//	v1  the lag, for which the coordinator asks the partitions' leaders (KIP-1226)
func (a *shareAPI) describeShareGroupOffsets(ctx context.Context, s *Session, req *kmsg.DescribeShareGroupOffsetsRequest) (*kmsg.DescribeShareGroupOffsetsResponse, error) {
	resp := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
	c := a.auth.access(s, a.images.Current())
	lags := map[statestore.Key][]pendingLag{}
	for _, in := range req.Groups {
		out := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: in.GroupID}
		var err error
		out.Topics, err = a.shareOffsets(ctx, c, in, lags)
		out.ErrorCode, out.ErrorMessage = codeAndMessage(err)
		resp.Groups = append(resp.Groups, out)
	}
	if req.Version >= 1 {
		for key, log := range a.shareEnds.Ends(ctx, slices.Collect(maps.Keys(lags))) {
			for _, l := range lags[key] {
				*l.field = l.state.Position().In(log).Records
			}
		}
	}
	return resp, nil
}

// pendingLag is a field of a response that waits for the end of a partition.
type pendingLag struct {
	state statestore.State
	field *int64
}

func (a *shareAPI) shareOffsets(ctx context.Context, c access, in kmsg.DescribeShareGroupOffsetsRequestGroup, lags map[statestore.Key][]pendingLag) (topics []kmsg.DescribeShareGroupOffsetsResponseGroupTopic, err error) {
	if err := c.require(acl.Describe, groupNamed(in.GroupID)); err != nil {
		return nil, err
	}
	states, err := a.groups.ShareOffsets(ctx, in.GroupID)
	if err != nil && protocol.CodeOf(err) != protocol.GroupIDNotFound { // as with OffsetFetch, an unknown group has no offsets
		return nil, err
	}
	if in.Topics == nil {
		in.Topics = c.topicsRead(states)
	}
	for _, t := range in.Topics {
		out := kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: t.Topic}
		out.Partitions = make([]kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition, len(t.Partitions))
		denied := c.require(acl.Describe, topicNamed(t.Topic))
		if topic, ok := c.img.Topic(t.Topic); ok && denied == nil {
			out.TopicID = topic.ID
		}
		for i, index := range t.Partitions {
			p, key := &out.Partitions[i], statestore.Key{Topic: out.TopicID, Partition: index}
			p.Partition, p.StartOffset, p.Lag = index, statestore.NoStart, -1 // as in Kafka, the leader epoch stays 0
			p.ErrorCode, p.ErrorMessage = codeAndMessage(denied)
			if state, read := states[key]; read && state.Start != statestore.NoStart {
				p.StartOffset, lags[key] = state.Start, append(lags[key], pendingLag{state, &p.Lag})
				if grouplag.AsksFinished(&in) {
					grouplag.AttachFinished(p, state.Position().Finished)
				}
				if partition := c.img.Partition(key.Topic, index); partition != nil {
					p.LeaderEpoch = partition.LeaderEpoch
				}
			}
		}
		topics = append(topics, out)
	}
	return topics, nil
}

// topicsRead lists the partitions of states that the client may describe, in order.
func (c access) topicsRead(states map[statestore.Key]statestore.State) (topics []kmsg.DescribeShareGroupOffsetsRequestGroupTopic) {
	byTopic := map[metadata.UUID][]int32{}
	for key := range states {
		byTopic[key.Topic] = append(byTopic[key.Topic], key.Partition)
	}
	for id, partitions := range byTopic {
		if t, ok := c.img.TopicByID(id); ok && !c.hides(t.Name) {
			slices.Sort(partitions)
			topics = append(topics, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: t.Name, Partitions: partitions})
		}
	}
	slices.SortFunc(topics, func(a, b kmsg.DescribeShareGroupOffsetsRequestGroupTopic) int { return cmp.Compare(a.Topic, b.Topic) })
	return topics
}
