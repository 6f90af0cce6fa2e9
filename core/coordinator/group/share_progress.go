package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

// leased is a share group's progress in one partition, with the leader that may change it.
type leased struct {
	statestore.State
	lease, sequence uint64 // 0 after a reset
	// knownAt is the index of an image that has the partition. A coordinator with an older image must not take the
	// partition for deleted.
	knownAt uint64
	birth   int64 // of the partition; see metadata.Partition
}

// load hands a partition's progress to its leader, and ends the previous lease.
func (g *shareGroup) load(t *coordinator.Turn, l statestore.Load, starts *shareStarts) statestore.Loaded {
	switch p := starts.img.Partition(l.Topic, l.Partition); {
	case p == nil:
		return statestore.Loaded{Error: protocol.UnknownTopicOrPartition}
	case p.LeaderEpoch > l.LeaderEpoch:
		return statestore.Loaded{Error: protocol.FencedLeaderEpoch}
	}
	p := starts.of(l.Key)
	p.lease, p.sequence = l.Lease, 0
	t.Write(progressKey(g.id, l.Key), p.value())
	return statestore.Loaded{State: p.State}
}

func (g *shareGroup) save(t *coordinator.Turn, s statestore.Save) protocol.ErrorCode {
	p := g.progress[s.Key]
	if p.lease == 0 || p.lease != s.Lease || s.Sequence <= p.sequence {
		return protocol.FencedStateEpoch
	}
	if err := s.Check(); err != nil { // a record that cannot be replayed would stop all groups of the partition
		g.log.Error("refused the progress of a share group", "group", g.id, "error", err)
		return protocol.InvalidRequest
	}
	p.State, p.sequence = s.State, s.Sequence
	t.Write(progressKey(g.id, s.Key), p.value())
	return protocol.None
}

func (g *shareGroup) checkEmpty() error {
	if g.isEmpty() {
		return nil
	}
	return protocol.Errorf(protocol.NonEmptyGroup, "group %s has members: stop them before you change its offsets", g.id)
}

// maxProgressRecords bounds what one request writes. Each record repeats the group id, so they can be far larger than
// the request.
func maxProgressRecords(group string) int {
	const fixed = 96
	return maxCommitBytes / (fixed + len(group))
}

func checkResetSize(req *kmsg.AlterShareGroupOffsetsRequest) error {
	partitions := 0
	for _, t := range req.Topics {
		partitions += len(t.Partitions)
	}
	if limit := maxProgressRecords(req.GroupID); partitions > limit {
		return protocol.Errorf(protocol.InvalidRequest, "the request has %d partitions; reset at most %d at a time", partitions, limit)
	}
	return nil
}

// reset makes the group start again at the given offsets, and forgets what it has done after them.
func (g *shareGroup) reset(t *coordinator.Turn, req *kmsg.AlterShareGroupOffsetsRequest, img *metadata.Image) (topics []kmsg.AlterShareGroupOffsetsResponseTopic) {
	if g.epoch == 0 {
		t.Write(consumerKey(shareEpochKey, g.id), epochValue(1, 0))
	}
	for _, in := range req.Topics {
		out := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: in.Topic}
		if topic, ok := img.Topic(in.Topic); ok {
			out.TopicID = topic.ID
		}
		for _, p := range in.Partitions {
			result := kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition}
			switch {
			case img.Partition(out.TopicID, p.Partition) == nil:
				result.ErrorCode, result.ErrorMessage = int16(protocol.UnknownTopicOrPartition), new("there is no such topic or partition")
			case p.StartOffset < statestore.NoStart || p.StartOffset > statestore.MaxOffset:
				result.ErrorCode, result.ErrorMessage = int16(protocol.InvalidRequest), new("the start offset is out of range")
			default:
				key := statestore.Key{Topic: out.TopicID, Partition: p.Partition}
				g.warnOfDeadLetters(key)
				t.Write(progressKey(g.id, key), startingAt(p.StartOffset, key, img).value())
			}
			out.Partitions = append(out.Partitions, result)
		}
		topics = append(topics, out)
	}
	return topics
}

// forgetTopics deletes the group's progress in the given topics.
func (g *shareGroup) forgetTopics(t *coordinator.Turn, req *kmsg.DeleteShareGroupOffsetsRequest, img *metadata.Image) (topics []kmsg.DeleteShareGroupOffsetsResponseTopic) {
	for _, in := range req.Topics {
		out := kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: in.Topic}
		out.ErrorCode, out.ErrorMessage = int16(protocol.UnknownTopicOrPartition), new("there is no such topic, or the group has no offsets in it")
		if topic, ok := img.Topic(in.Topic); ok {
			out.TopicID = topic.ID
			for i := range topic.Partitions {
				key := statestore.Key{Topic: topic.ID, Partition: int32(i)}
				if _, stored := g.progress[key]; stored {
					g.warnOfDeadLetters(key)
					t.Write(progressKey(g.id, key), nil)
					out.ErrorCode, out.ErrorMessage = 0, nil
				}
			}
		}
		topics = append(topics, out)
	}
	return topics
}
