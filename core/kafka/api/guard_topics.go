package api

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/acl"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func (c access) listOffsets(req *kmsg.ListOffsetsRequest, next func() *kmsg.ListOffsetsResponse) *kmsg.ListOffsetsResponse {
	resp, denied := without(&req.Topics, next, func(t kmsg.ListOffsetsRequestTopic) bool {
		return c.denies(acl.Describe, topicNamed(t.Topic))
	})
	for _, t := range denied {
		out := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.ListOffsetsResponseTopicPartition{
				Partition: p.Partition, ErrorCode: topicDenied, Offset: -1, Timestamp: -1, LeaderEpoch: -1,
			})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func (c access) offsetForLeaderEpoch(req *kmsg.OffsetForLeaderEpochRequest, next func() *kmsg.OffsetForLeaderEpochResponse) *kmsg.OffsetForLeaderEpochResponse {
	resp, denied := without(&req.Topics, next, func(t kmsg.OffsetForLeaderEpochRequestTopic) bool {
		return !c.mayThroughCluster(acl.ClusterAction, acl.Describe, t.Topic) && c.denies(acl.Describe, topicNamed(t.Topic))
	})
	for _, t := range denied {
		out := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.OffsetForLeaderEpochResponseTopicPartition{
				Partition: p.Partition, ErrorCode: topicDenied, LeaderEpoch: -1, EndOffset: -1,
			})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func (c access) deleteRecords(req *kmsg.DeleteRecordsRequest, next func() *kmsg.DeleteRecordsResponse) *kmsg.DeleteRecordsResponse {
	resp, denied := without(&req.Topics, next, func(t kmsg.DeleteRecordsRequestTopic) bool {
		return c.denies(acl.Delete, topicNamed(t.Topic))
	})
	for _, t := range denied {
		out := kmsg.DeleteRecordsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.DeleteRecordsResponseTopicPartition{
				Partition: p.Partition, ErrorCode: topicDenied, LowWatermark: -1,
			})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func (c access) describeProducers(req *kmsg.DescribeProducersRequest, next func() *kmsg.DescribeProducersResponse) *kmsg.DescribeProducersResponse {
	resp, denied := without(&req.Topics, next, func(t kmsg.DescribeProducersRequestTopic) bool {
		return c.denies(acl.Read, topicNamed(t.Topic))
	})
	for _, t := range denied {
		out := kmsg.DescribeProducersResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.DescribeProducersResponseTopicPartition{
				Partition: p, ErrorCode: topicDenied,
			})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func (c access) createTopics(req *kmsg.CreateTopicsRequest, next func() *kmsg.CreateTopicsResponse) *kmsg.CreateTopicsResponse {
	resp, denied := without(&req.Topics, next, func(t kmsg.CreateTopicsRequestTopic) bool { return c.deniesCreating(t.Topic) })
	resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.CreateTopicsResponseTopic) bool {
		reveals := c.revealsHidden(t)
		if reveals {
			denied = append(denied, kmsg.CreateTopicsRequestTopic{Topic: t.Topic})
		}
		return reveals
	})
	for i := range resp.Topics {
		if t := &resp.Topics[i]; t.ErrorCode == 0 && !c.may(acl.DescribeConfigs, topicNamed(t.Topic)) {
			t.ConfigErrorCode, t.Configs, t.NumPartitions, t.ReplicationFactor = topicDenied, nil, -1, -1
		}
	}
	failCreations(c.auth.log, resp, denied, denial(acl.Create, acl.Topic))
	return resp
}

// revealsHidden reports whether a failed creation would tell the client of a topic that is hidden
// from it. The client is then told that it may not create the topic.
func (c access) revealsHidden(t kmsg.CreateTopicsResponseTopic) bool {
	switch code := protocol.ErrorCode(t.ErrorCode); {
	case code == protocol.TopicAlreadyExists:
		// Programs that may only create rely on this error to tell that their topic is in place.
		return c.forbids(acl.Describe, t.Topic) && c.denies(acl.Describe, topicNamed(t.Topic))
	case code == protocol.InvalidTopicException && metadata.IsTopicName(t.Topic) && t.ErrorMessage != nil:
		// A valid name is refused only for a collision. This broker's image may not have the other
		// topic yet, so its name is taken from the end of the controller's message.
		other := (*t.ErrorMessage)[strings.LastIndexByte(*t.ErrorMessage, ' ')+1:]
		return !metadata.TopicNamesCollide(t.Topic, other) || c.denies(acl.Describe, topicNamed(other))
	}
	return false
}

func (c access) createPartitions(req *kmsg.CreatePartitionsRequest, next func() *kmsg.CreatePartitionsResponse) *kmsg.CreatePartitionsResponse {
	resp, denied := without(&req.Topics, next, func(t kmsg.CreatePartitionsRequestTopic) bool {
		return c.denies(acl.Alter, topicNamed(t.Topic))
	})
	failNewPartitions(c.auth.log, resp, denied, denial(acl.Alter, acl.Topic))
	return resp
}

func (c access) deleteTopics(req *kmsg.DeleteTopicsRequest, next func() *kmsg.DeleteTopicsResponse) *kmsg.DeleteTopicsResponse {
	require := func(o acl.Operation, topic string) error {
		if c.mayThroughCluster(acl.Delete, o, topic) {
			return nil
		}
		return c.require(o, topicNamed(topic))
	}
	return deleteUnless(c.auth.log, req, next, func(t kmsg.DeleteTopicsRequestTopic) error {
		if t.Topic != nil { // the controller refuses a name together with an id
			return require(acl.Delete, *t.Topic)
		}
		// The controller may already know an id that this image lacks, so it must not be asked.
		known, ok := c.img.TopicByID(t.TopicID)
		if !ok {
			return protocol.Errorf(protocol.UnknownTopicID, "no topic with this id")
		}
		return cmp.Or(require(acl.Delete, known.Name), require(acl.Describe, known.Name))
	})
}
