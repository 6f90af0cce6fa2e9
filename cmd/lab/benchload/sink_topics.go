package benchload

import (
	"cmp"
	"crypto/sha256"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// sinkTopicID depends only on the name, so that the sinks of a cluster agree on it.
func sinkTopicID(name string) [16]byte {
	sum := sha256.Sum256([]byte(name))
	return [16]byte(sum[:])
}

func (s *Sink) metadata(req *kmsg.MetadataRequest) kmsg.Response {
	resp := kmsg.NewPtrMetadataResponse()
	resp.ControllerID = 1
	for i, addr := range s.Cluster {
		b := kmsg.NewMetadataResponseBroker()
		b.NodeID, b.Host, b.Port = int32(i+1), addr.Addr().String(), int32(addr.Port())
		resp.Brokers = append(resp.Brokers, b)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	names := make([]string, 0, len(req.Topics))
	for _, t := range req.Topics {
		if t.Topic != nil {
			names = append(names, *t.Topic)
		}
	}
	if req.Topics == nil {
		for name := range s.topics {
			names = append(names, name)
		}
	}
	for _, name := range names {
		resp.Topics = append(resp.Topics, s.describe(name, cmp.Or(s.topics[name], s.Partitions)))
	}
	return resp
}

func (s *Sink) describe(name string, partitions int32) kmsg.MetadataResponseTopic {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic, out.TopicID = &name, sinkTopicID(name)
	if partitions == 0 {
		out.TopicID, out.ErrorCode = [16]byte{}, kerr.UnknownTopicOrPartition.Code
	}
	for i := range partitions {
		leader := i%int32(len(s.Cluster)) + 1
		p := kmsg.NewMetadataResponseTopicPartition()
		p.Partition, p.Leader, p.LeaderEpoch, p.Replicas, p.ISR = i, leader, 0, []int32{leader}, []int32{leader}
		out.Partitions = append(out.Partitions, p)
	}
	return out
}

func (s *Sink) createTopics(req *kmsg.CreateTopicsRequest) kmsg.Response {
	resp := kmsg.NewPtrCreateTopicsResponse()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range req.Topics {
		out := kmsg.NewCreateTopicsResponseTopic()
		out.Topic = t.Topic
		if _, exists := s.topics[t.Topic]; exists {
			out.ErrorCode = kerr.TopicAlreadyExists.Code
		} else {
			out.TopicID, out.NumPartitions, out.ReplicationFactor = sinkTopicID(t.Topic), max(1, t.NumPartitions), 1
			s.topics[t.Topic] = out.NumPartitions
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

func (s *Sink) createPartitions(req *kmsg.CreatePartitionsRequest) kmsg.Response {
	resp := kmsg.NewPtrCreatePartitionsResponse()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range req.Topics {
		out := kmsg.NewCreatePartitionsResponseTopic()
		out.Topic = t.Topic
		partitions, ok := s.topics[t.Topic]
		switch {
		case !ok:
			out.ErrorCode = kerr.UnknownTopicOrPartition.Code
		case t.Count <= partitions:
			out.ErrorCode = kerr.InvalidPartitions.Code
		default:
			s.topics[t.Topic] = t.Count
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// listOffsets reports every partition as empty.
func listOffsets(req *kmsg.ListOffsetsRequest) kmsg.Response {
	resp := kmsg.NewPtrListOffsetsResponse()
	for _, t := range req.Topics {
		topic := kmsg.NewListOffsetsResponseTopic()
		topic.Topic = t.Topic
		for _, p := range t.Partitions {
			out := kmsg.NewListOffsetsResponseTopicPartition()
			out.Partition, out.Offset, out.LeaderEpoch = p.Partition, 0, 0
			topic.Partitions = append(topic.Partitions, out)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}
