package group

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// An unclean election may lose records that a group has read, and new records then get their offsets. A consumer that commits
// a leader epoch detects that (KIP-320). For the others, the coordinator notes the partition's epoch, and does it in their place.

const (
	// epochEndTimeout is how long a fetch of offsets waits for leaders. It is below the request timeouts of clients.
	epochEndTimeout = 3 * time.Second
	// maxEpochQuestions is how many partitions a fetch asks about at once. After a restore, all of a group's may be in doubt.
	maxEpochQuestions = 256
)

// Leaders asks the leaders of partitions about their logs.
type Leaders interface {
	// EpochEnd returns the offset at which a leader epoch ends in a partition, or -1 if its leader does not know the epoch.
	EpochEnd(ctx context.Context, topic *metadata.Topic, partition, epoch int32) (int64, error)
}

// epochToNote returns the epoch that the coordinator keeps with an offset, or nil if it needs none. A mirror copies lost records
// again, to the same offsets.
func epochToNote(committed int32, topic *metadata.Topic, partition int32, img *metadata.Image) *int32 {
	if committed >= 0 || img.IsMirrored(topic.ID) {
		return nil
	}
	return new(topic.Partitions[partition].LeaderEpoch)
}

// doubtfulOffset is an offset in a response whose partition has had an unclean election since it was committed.
type doubtfulOffset struct {
	topic  *metadata.Topic
	epoch  int32
	answer *kmsg.OffsetFetchResponseGroupTopicPartition
}

// doubtful returns the offsets in a group's response that may be beyond records which are lost.
func (s *offsetStore) doubtful(group string, response []kmsg.OffsetFetchResponseGroupTopic, img *metadata.Image) (all []doubtfulOffset) {
	for _, rt := range response {
		topic, ok := img.Topic(rt.Topic)
		if !ok {
			continue
		}
		for i := range rt.Partitions {
			answer := &rt.Partitions[i]
			noted := s.committed[group][topicPartition{rt.Topic, answer.Partition}].notedEpoch
			p := img.Partition(topic.ID, answer.Partition)
			if answer.Offset > 0 && noted != nil && p != nil && p.UncleanEpoch > *noted {
				all = append(all, doubtfulOffset{topic, *noted, answer})
			}
		}
	}
	return all
}

// rewind moves each offset back to the first record that has replaced a lost one. Its error asks the client to try again.
func (c *Coordinator) rewind(ctx context.Context, offsets []doubtfulOffset) error {
	if len(offsets) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, epochEndTimeout)
	defer cancel()
	var questions errgroup.Group
	questions.SetLimit(maxEpochQuestions)
	for _, o := range offsets {
		questions.Go(func() error { return c.rewindOne(ctx, o) })
	}
	return questions.Wait()
}

func (c *Coordinator) rewindOne(ctx context.Context, o doubtfulOffset) error {
	end, err := c.leaders.EpochEnd(ctx, o.topic, o.answer.Partition, o.epoch)
	if err != nil {
		return protocol.Errorf(protocol.CoordinatorLoadInProgress, "%s-%d may have lost records, and its leader did not say which: %v", o.topic.Name, o.answer.Partition, err)
	}
	if end >= 0 {
		o.answer.Offset = min(o.answer.Offset, end)
	}
	return nil
}
