package cluster

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// consumer reads one partition from the beginning.
type consumer struct {
	*client
	partition int32
	leader    int32 // 0 if unknown
	epoch     int32 // the latest leader epoch seen
	position  int64
}

func (c *consumer) step(ctx context.Context) error {
	if c.leader == 0 {
		if err := c.follow(ctx); err != nil {
			return err
		}
	}
	err := c.fetch(ctx)
	if err != nil {
		c.leader = 0
	}
	return err
}

// follow finds the leader, and checks that its latest offset has not moved back (KIP-207).
func (c *consumer) follow(ctx context.Context) error {
	leader, epoch, err := c.findLeader(ctx, c.partition)
	if err != nil {
		return err
	}
	if epoch < c.epoch {
		return refusal(protocol.FencedLeaderEpoch)
	}
	resp, err := call[*kmsg.ListOffsetsResponse](ctx, c.client, leader, 6, &kmsg.ListOffsetsRequest{
		ReplicaID: -1,
		Topics: []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{
			{Partition: c.partition, CurrentLeaderEpoch: epoch, Timestamp: -1},
		}}},
	})
	if err != nil {
		return err
	}
	latest := resp.Topics[0].Partitions[0]
	if err := errorOf(latest.ErrorCode); err != nil {
		return err
	}
	if latest.Offset < c.position {
		c.history.violate(offsetsGrow, c.partition, "partition %d ends at %d on broker %d in epoch %d, but was consumed up to %d",
			c.partition, latest.Offset, leader, epoch, c.position)
	}
	c.leader, c.epoch = leader, epoch
	return nil
}

func (c *consumer) fetch(ctx context.Context) error {
	from := kmsg.NewFetchRequestTopicPartition()
	from.Partition, from.CurrentLeaderEpoch, from.FetchOffset, from.PartitionMaxBytes = c.partition, c.epoch, c.position, 1<<16
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.MaxWaitMillis, req.MinBytes, req.MaxBytes, req.SessionEpoch = -1, 500, 1, 1<<16, -1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{from}}}
	resp, err := call[*kmsg.FetchResponse](ctx, c.client, c.leader, 12, req)
	if err := cmp.Or(err, errorOf(resp.ErrorCode)); err != nil {
		return err
	}
	fetched := resp.Topics[0].Partitions[0]
	entries, err := decodeEntries(fetched.RecordBatches)
	if err != nil {
		c.history.violate(consumedIsDurable, c.partition, "broker %d sent damaged records: %v", c.leader, err)
	}
	if len(entries) > 0 {
		c.trace.add(c.name, c.partition, "broker %d returns the records up to %v", c.leader, entries[len(entries)-1])
	}
	for _, e := range entries {
		c.history.promised(consumedIsDurable, c.partition, e.offset, e.value)
		if e.offset != c.position {
			c.history.violate(offsetsGrow, c.partition, "%s expected offset %d, but got %v", c.name, c.position, e)
		}
		c.position++
	}
	return errorOf(fetched.ErrorCode)
}
