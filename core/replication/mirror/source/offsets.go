package source

import (
	"context"
	"fmt"
	"iter"
	"maps"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Bound selects which offset of a partition Offsets returns.
type Bound struct {
	timestamp int64
	isolation int8
}

const readCommitted = 1

// The log start, the last stable offset and the high watermark.
var (
	Start  = Bound{timestamp: -2}
	Stable = Bound{timestamp: -1, isolation: readCommitted}
	End    = Bound{timestamp: -1}
)

// Offset is the answer for one partition.
type Offset struct {
	Offset int64
	Epoch  int32 // only from EpochEnds
	Err    error
}

// Offsets returns a bound of each partition.
func (c *Client) Offsets(ctx context.Context, partitions []Partition, bound Bound) map[Key]Offset {
	return askLeaders(partitions, func(leader int32, led []Partition, found map[Key]Offset) error {
		req := kmsg.NewPtrListOffsetsRequest()
		req.IsolationLevel = bound.isolation
		for name, some := range byTopic(led) {
			t := kmsg.ListOffsetsRequestTopic{Topic: name}
			for _, p := range some {
				t.Partitions = append(t.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p.Number, CurrentLeaderEpoch: p.LeaderEpoch, Timestamp: bound.timestamp})
			}
			req.Topics = append(req.Topics, t)
		}
		resp, err := ask[*kmsg.ListOffsetsResponse](ctx, c, leader, req)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode != 0 || p.Offset >= 0 {
					found[Key{t.Topic, p.Partition}] = Offset{Offset: p.Offset, Err: ErrorFor(p.ErrorCode, "Describe", "topic "+t.Topic)}
				}
			}
		}
		return nil
	})
}

// EpochEnds returns, for each partition, the source's highest leader epoch up to the given one, and where it ends (KIP-320).
func (c *Client) EpochEnds(ctx context.Context, partitions []Partition, epochs map[Key]int32) map[Key]Offset {
	return askLeaders(partitions, func(leader int32, led []Partition, found map[Key]Offset) error {
		req := &kmsg.OffsetForLeaderEpochRequest{ReplicaID: -1}
		for name, some := range byTopic(led) {
			t := kmsg.OffsetForLeaderEpochRequestTopic{Topic: name}
			for _, p := range some {
				t.Partitions = append(t.Partitions, kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: p.Number, CurrentLeaderEpoch: p.LeaderEpoch, LeaderEpoch: epochs[p.Key]})
			}
			req.Topics = append(req.Topics, t)
		}
		resp, err := ask[*kmsg.OffsetForLeaderEpochResponse](ctx, c, leader, req)
		if err != nil {
			return err
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				found[Key{t.Topic, p.Partition}] = Offset{p.EndOffset, p.LeaderEpoch, ErrorFor(p.ErrorCode, "Describe", "topic "+t.Topic)}
			}
		}
		return nil
	})
}

// Sizes returns the size of each partition on its leader's disks. The field Offset holds the bytes.
func (c *Client) Sizes(ctx context.Context, partitions []Partition) map[Key]Offset {
	return askLeaders(partitions, func(leader int32, led []Partition, found map[Key]Offset) error {
		req := kmsg.NewPtrDescribeLogDirsRequest()
		for name, some := range byTopic(led) {
			req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: name, Partitions: numbers(some)})
		}
		resp, err := ask[*kmsg.DescribeLogDirsResponse](ctx, c, leader, req)
		if err != nil {
			return err
		}
		for _, dir := range resp.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					key := Key{t.Topic, p.Partition}
					found[key] = Offset{Offset: max(found[key].Offset, p.Size)}
				}
			}
		}
		return ErrorFor(resp.ErrorCode, "Describe", "the cluster")
	})
}

// askLeaders calls f for each leader. The result has an answer or an error for every partition.
func askLeaders(partitions []Partition, f func(leader int32, led []Partition, found map[Key]Offset) error) map[Key]Offset {
	found, byLeader := make(map[Key]Offset, len(partitions)), map[int32][]Partition{}
	for _, p := range partitions {
		found[p.Key] = Offset{Err: errNoAnswer}
		if err := p.CheckLeader(); err != nil {
			found[p.Key] = Offset{Err: err}
		} else {
			byLeader[p.Leader] = append(byLeader[p.Leader], p)
		}
	}
	for leader, led := range byLeader {
		if err := f(leader, led, found); err != nil {
			for _, p := range led {
				found[p.Key] = Offset{Err: err}
			}
		}
	}
	return found
}

// CheckLeader returns an error if the partition has no leader.
func (p Partition) CheckLeader() error {
	if p.Leader < 0 {
		return fmt.Errorf("%v has no leader at the source", p.Key)
	}
	return nil
}

func byTopic(partitions []Partition) iter.Seq2[string, []Partition] {
	topics := map[string][]Partition{}
	for _, p := range partitions {
		topics[p.Topic] = append(topics[p.Topic], p)
	}
	return maps.All(topics)
}

func numbers(partitions []Partition) (all []int32) {
	for _, p := range partitions {
		all = append(all, p.Number)
	}
	return all
}
