package adminclient

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// PartitionID names a partition.
type PartitionID struct {
	Topic     string
	Partition int32
}

func (p PartitionID) String() string { return fmt.Sprintf("%s-%d", p.Topic, p.Partition) }

// LogRanges holds the start offsets and the high watermarks of partitions.
type LogRanges struct{ Starts, Ends kadm.ListedOffsets }

// ListRanges lists the partitions of the topics. A partition whose leader did not answer is left out.
func ListRanges(ctx context.Context, adm *kadm.Client, topics []string) (r LogRanges, err error) {
	if len(topics) == 0 {
		return r, nil // kadm would list every topic
	}
	if r.Starts, err = adm.ListStartOffsets(ctx, topics...); !PartlyAnswered(err) {
		return r, clienterror.Explain(err, "")
	}
	if r.Ends, err = adm.ListEndOffsets(ctx, topics...); !PartlyAnswered(err) {
		return r, clienterror.Explain(err, "")
	}
	return r, nil
}

// PartlyAnswered reports whether err, if any, only says that some leaders did not answer.
func PartlyAnswered(err error) bool {
	_, ok := errors.AsType[*kadm.ShardErrors](err)
	return err == nil || ok && clienterror.IsUnavailable(err)
}

// Of returns a partition's start offset and its exclusive end offset.
func (r LogRanges) Of(p PartitionID) (start, end int64, err error) {
	if start, err = ListedOffset(r.Starts, p); err == nil {
		end, err = ListedOffset(r.Ends, p)
	}
	return start, end, err
}

// HighestEnd returns the largest end offset of the partitions.
func (r LogRanges) HighestEnd(partitions []PartitionID) (highest int64, _ error) {
	for _, p := range partitions {
		_, end, err := r.Of(p)
		if err != nil {
			return 0, err
		}
		highest = max(highest, end)
	}
	return highest, nil
}

// ListedOffset returns a partition's offset from a list, or an error that names the partition.
func ListedOffset(list kadm.ListedOffsets, p PartitionID) (int64, error) {
	o, ok := list.Lookup(p.Topic, p.Partition)
	switch {
	case !ok:
		return 0, clienterror.New(p.String()+": no broker returned its offsets; its leader may be down", kerr.LeaderNotAvailable)
	case o.Err != nil:
		return 0, clienterror.Of(p.String(), o.Err)
	}
	return o.Offset, nil
}

// CommittedOffsets returns the offsets that a group has committed. A group that does not exist has none.
func CommittedOffsets(ctx context.Context, adm *kadm.Client, group string) (map[PartitionID]int64, error) {
	return GroupRef{Name: group}.Offsets(ctx, adm)
}

// SelectPartitions returns the wanted partitions of the topics, or all of them, in order.
func SelectPartitions(topics kadm.TopicDetails, wanted []int32) (selected []PartitionID, err error) {
	for _, t := range topics.Sorted() {
		for _, w := range wanted {
			if _, ok := t.Partitions[w]; !ok {
				return nil, NoSuchPartition(t.Topic, w, len(t.Partitions))
			}
		}
		for _, p := range t.Partitions.Sorted() {
			if len(wanted) == 0 || slices.Contains(wanted, p.Partition) {
				selected = append(selected, PartitionID{t.Topic, p.Partition})
			}
		}
	}
	return selected, nil
}

// NoSuchPartition returns the error for a partition that a topic with count partitions does not have.
func NoSuchPartition(topic string, id int32, count int) error {
	if count == 1 {
		return fmt.Errorf("topic %s has no partition %d, only 0", topic, id)
	}
	return fmt.Errorf("topic %s has no partition %d, only 0 to %d", topic, id, count-1)
}
