package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// partitionID names a partition.
type partitionID struct {
	topic     string
	partition int32
}

func (p partitionID) String() string { return fmt.Sprintf("%s-%d", p.topic, p.partition) }

// logRanges holds the start offsets and the high watermarks of partitions.
type logRanges struct{ starts, ends kadm.ListedOffsets }

// listRanges lists the partitions of the topics. A partition whose leader did not answer is left out.
func listRanges(ctx context.Context, adm *kadm.Client, topics []string) (r logRanges, err error) {
	if len(topics) == 0 {
		return r, nil // kadm would list every topic
	}
	if r.starts, err = adm.ListStartOffsets(ctx, topics...); !partlyAnswered(err) {
		return r, explain(err, "")
	}
	if r.ends, err = adm.ListEndOffsets(ctx, topics...); !partlyAnswered(err) {
		return r, explain(err, "")
	}
	return r, nil
}

// partlyAnswered reports whether err, if any, only says that some leaders did not answer.
func partlyAnswered(err error) bool {
	_, ok := errors.AsType[*kadm.ShardErrors](err)
	return err == nil || ok && isUnavailable(err)
}

// of returns a partition's start offset and its exclusive end offset.
func (r logRanges) of(p partitionID) (start, end int64, err error) {
	if start, err = listedOffset(r.starts, p); err == nil {
		end, err = listedOffset(r.ends, p)
	}
	return start, end, err
}

func listedOffset(list kadm.ListedOffsets, p partitionID) (int64, error) {
	o, ok := list.Lookup(p.topic, p.partition)
	switch {
	case !ok:
		return 0, &explainedError{p.String() + ": no broker returned its offsets; its leader may be down", kerr.LeaderNotAvailable}
	case o.Err != nil:
		return 0, failure(p.String(), o.Err)
	}
	return o.Offset, nil
}

// committedOffsets returns the offsets that a group has committed. A group that does not exist has none.
func committedOffsets(ctx context.Context, adm *kadm.Client, group string) (map[partitionID]int64, error) {
	fetched, err := adm.FetchOffsets(ctx, group)
	if err == nil {
		err = fetched.Error()
	}
	if err != nil {
		return nil, failure("group "+group, err)
	}
	committed := map[partitionID]int64{}
	fetched.Each(func(o kadm.OffsetResponse) {
		if o.At >= 0 {
			committed[partitionID{o.Topic, o.Partition}] = o.At
		}
	})
	return committed, nil
}

// selectPartitions returns the wanted partitions of the topics, or all of them, in order.
func selectPartitions(topics kadm.TopicDetails, wanted []int32) (selected []partitionID, err error) {
	for _, t := range topics.Sorted() {
		for _, w := range wanted {
			if _, ok := t.Partitions[w]; !ok {
				return nil, noSuchPartition(t.Topic, w, len(t.Partitions))
			}
		}
		for _, p := range t.Partitions.Sorted() {
			if len(wanted) == 0 || slices.Contains(wanted, p.Partition) {
				selected = append(selected, partitionID{t.Topic, p.Partition})
			}
		}
	}
	return selected, nil
}

func noSuchPartition(topic string, id int32, count int) error {
	if count == 1 {
		return fmt.Errorf("topic %s has no partition %d, only 0", topic, id)
	}
	return fmt.Errorf("topic %s has no partition %d, only 0 to %d", topic, id, count-1)
}
