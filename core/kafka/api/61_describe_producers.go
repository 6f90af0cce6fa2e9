package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// describeProducers answers DescribeProducers (key 61), v0 (KIP-664): the producers of the
// partitions that this broker leads, and their open transactions.
func (a *partitionAPI) describeProducers(_ context.Context, _ *Session, req *kmsg.DescribeProducersRequest) (*kmsg.DescribeProducersResponse, error) {
	resp := kmsg.NewPtrDescribeProducersResponse()
	for _, rt := range req.Topics {
		t := kmsg.NewDescribeProducersResponseTopic()
		t.Topic = rt.Topic
		for _, n := range rt.Partitions {
			p := kmsg.NewDescribeProducersResponseTopicPartition()
			p.Partition = n
			producers, err := a.producersOf(rt.Topic, n)
			p.ErrorCode, p.ErrorMessage = verdict(a.log, "describe producers", err)
			for _, known := range producers {
				active := kmsg.NewDescribeProducersResponseTopicPartitionActiveProducer()
				active.ProducerID, active.ProducerEpoch = known.ID, int32(known.Epoch)
				active.LastSequence, active.LastTimestamp = known.LastSequence, known.LastTimestamp
				active.CoordinatorEpoch, active.CurrentTxnStartOffset = known.CoordinatorEpoch, known.CurrentTxnFirst
				p.ActiveProducers = append(p.ActiveProducers, active)
			}
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp, nil
}

func (a *partitionAPI) producersOf(topic string, partition int32) ([]replica.Producer, error) {
	t, ok := a.images.Current().Topic(topic)
	if !ok || partition < 0 || int(partition) >= len(t.Partitions) {
		return nil, protocol.Errorf(protocol.UnknownTopicOrPartition, "there is no partition %s-%d", topic, partition)
	}
	p, err := a.replicas.Partition(t.ID, partition)
	if err != nil {
		return nil, a.self.notHere(t, partition, err)
	}
	return p.Producers()
}
