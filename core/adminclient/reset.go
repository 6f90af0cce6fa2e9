package adminclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/adminclient/clienterror"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/protocol/grouplag"
)

// ResetOffset is the new offset of a group in one partition.
type ResetOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Previous  int64  `json:"previous"` // -1 if the group had no offset
	Offset    int64  `json:"offset"`
	Lag       int64  `json:"lag"`
	// Skipped counts the unread offsets that the group passes over, and Repeated those that it reads again. Both are 0
	// without Previous. A share group may have both, because it finishes records in any order.
	Skipped  int64 `json:"skipped"`
	Repeated int64 `json:"repeated"`
	// Estimated is set if both are only upper bounds, because the cluster does not say what a share group has finished.
	Estimated bool `json:"estimated,omitempty"`

	SkippedRuns  []grouplag.Run `json:"-"` // empty if Estimated
	RepeatedRuns []grouplag.Run `json:"-"`
	TopicID      kadm.TopicID   `json:"-"`
	Partitions   int            `json:"-"` // of the topic
	Clamped      bool           `json:"-"` // the target is outside the partition
}

// ID returns the partition.
func (o ResetOffset) ID() PartitionID { return PartitionID{o.Topic, o.Partition} }

// PlanReset returns a group's new offsets in the named topics, in only these partitions if any are given. It fails if
// the group has members, or if an offset cannot be determined.
func PlanReset(ctx context.Context, client *kgo.Client, group GroupRef, names []string, only []int32, target ResetTarget) (list []ResetOffset, err error) {
	now, err := askBeforeReset(ctx, client, group, names)
	if err != nil {
		return nil, err
	}
	partitions, err := SelectPartitions(now.topics, only)
	if err != nil {
		return nil, err
	}
	end, err := now.ranges.HighestEnd(partitions)
	if err != nil {
		return nil, err
	}
	if err := target.Check(end); err != nil {
		return nil, err
	}
	var atTime kadm.ListedOffsets
	if target.kind == toTime {
		if atTime, err = kadm.NewClient(client).ListOffsetsAfterMilli(ctx, target.n, names...); !PartlyAnswered(err) {
			return nil, clienterror.Explain(err, "")
		}
	}
	for _, p := range partitions {
		row, err := now.move(p, target, atTime)
		if err != nil {
			return nil, err
		}
		list = append(list, row)
	}
	return list, nil
}

// ReviewReset works out again what the offsets of an earlier plan would do. An offset that is no longer within its
// partition becomes the nearest one, as in PlanReset.
func ReviewReset(ctx context.Context, client *kgo.Client, group GroupRef, plan []ResetOffset) (list []ResetOffset, err error) {
	names := map[string]bool{}
	for _, o := range plan {
		names[o.Topic] = true
	}
	now, err := askBeforeReset(ctx, client, group, slices.Sorted(maps.Keys(names)))
	if err != nil {
		return nil, err
	}
	for _, o := range plan {
		partitions := now.topics[o.Topic].Partitions
		if _, exists := partitions[o.Partition]; !exists {
			return nil, clienterror.New(NoSuchPartition(o.Topic, o.Partition, len(partitions)).Error(), kerr.UnknownTopicOrPartition)
		}
		row, err := now.move(o.ID(), ResetTarget{toOffset, o.Offset}, nil)
		if err != nil {
			return nil, err
		}
		list = append(list, row)
	}
	return list, nil
}

// beforeReset is the state of a group and its topics.
type beforeReset struct {
	topics    kadm.TopicDetails
	ranges    LogRanges
	positions map[PartitionID]groupPosition
}

// groupPosition is a group's progress in a partition in which it has an offset.
type groupPosition struct {
	grouplag.Position
	// blind is set if Finished is not known. unfinished is then the share group's lag, or negative.
	blind      bool
	unfinished int64
}

func askBeforeReset(ctx context.Context, client *kgo.Client, group GroupRef, topics []string) (b beforeReset, err error) {
	adm := kadm.NewClient(client)
	if err := checkInactive(ctx, adm, group); err != nil {
		return b, err
	}
	if b.topics, err = LookupTopics(ctx, adm, topics...); err != nil {
		return b, err
	}
	if b.positions, err = group.positions(ctx, client); err != nil {
		return b, err
	}
	b.ranges, err = ListRanges(ctx, adm, topics)
	return b, err
}

func (g GroupRef) positions(ctx context.Context, client *kgo.Client) (map[PartitionID]groupPosition, error) {
	if g.Share {
		return sharePositions(ctx, client, g.Name)
	}
	committed, err := g.Offsets(ctx, kadm.NewClient(client))
	positions := map[PartitionID]groupPosition{}
	for id, offset := range committed {
		positions[id] = groupPosition{Offset: offset}
	}
	return positions, err
}

// move returns the row of a partition. atTime is needed only if the target is a time.
func (b beforeReset) move(id PartitionID, target ResetTarget, atTime kadm.ListedOffsets) (o ResetOffset, err error) {
	s := resetState{committed: grouplag.None}
	at, hasOffset := b.positions[id]
	if hasOffset {
		s.committed = at.Offset
	}
	if s.start, s.end, err = b.ranges.Of(id); err != nil {
		return o, err
	}
	if target.kind == toTime {
		if s.atTime, err = ListedOffset(atTime, id); err != nil {
			return o, err
		}
		s.atTime = min(s.atTime, s.end) // it was listed after the end
	}
	topic := b.topics[id.Topic]
	o = ResetOffset{Topic: id.Topic, Partition: id.Partition, TopicID: topic.ID, Partitions: len(topic.Partitions), Previous: s.committed}
	o.Offset, o.Clamped = target.in(s)
	o.Lag = s.end - o.Offset
	if hasOffset {
		o.count(at, grouplag.Log{Start: s.start, End: s.end})
	}
	return o, nil
}

// count fills in what the group skips and reads again.
func (o *ResetOffset) count(at groupPosition, log grouplag.Log) {
	o.SkippedRuns, o.RepeatedRuns = at.Move(log, o.Offset)
	o.Skipped, o.Repeated = grouplag.Offsets(o.SkippedRuns), grouplag.Offsets(o.RepeatedRuns)
	ahead := at.In(log).Records
	if !at.blind || ahead == 0 || at.unfinished >= ahead {
		return
	}
	// Some of the offsets ahead are finished, and they may lie on either side of the new one.
	finished := ahead - max(at.unfinished, 0)
	o.Repeated += min(finished, ahead-o.Skipped)
	if at.unfinished >= 0 {
		o.Skipped = min(o.Skipped, at.unfinished)
	}
	o.Estimated, o.SkippedRuns, o.RepeatedRuns = true, nil, nil
}

func checkInactive(ctx context.Context, adm *kadm.Client, group GroupRef) error {
	what := "reset group " + group.Name
	m, err := DescribeMembers(ctx, adm, group.Name)
	switch {
	case errors.Is(err, kerr.TopicAuthorizationFailed): // only members reveal topics
		return clienterror.Of(what, errors.New(stopConsumers))
	case err != nil && !errors.Is(err, kerr.GroupIDNotFound):
		return err
	case len(m.Members) > 0:
		return clienterror.Of(what, fmt.Errorf("it is active, with %s; stop its consumers first", humanize.Plural(len(m.Members), "member")))
	}
	return nil
}

const stopConsumers = "it is active; stop its consumers first"

// CommitReset applies a plan. It returns the rows that were committed, and an error if that is not all of them.
func CommitReset(ctx context.Context, adm *kadm.Client, group GroupRef, list []ResetOffset) (done []ResetOffset, err error) {
	offsets := kadm.Offsets{}
	for _, row := range list {
		offsets.AddOffset(row.Topic, row.Partition, row.Offset, -1)
	}
	what := "reset group " + group.Name
	results, err := group.store(ctx, adm, offsets)
	if err != nil {
		return nil, clienterror.Of(what, err)
	}
	for _, row := range list {
		switch result := results[row.Topic][row.Partition]; {
		case result == nil:
			done = append(done, row)
		case clienterror.HasMembers(result):
			err = clienterror.Of(what, clienterror.Explain(result, stopConsumers))
		default:
			err = cmp.Or(err, clienterror.Of(fmt.Sprintf("%s in %s-%d", what, row.Topic, row.Partition), result))
		}
	}
	return done, err
}

// store returns the result by topic and partition.
func (g GroupRef) store(ctx context.Context, adm *kadm.Client, offsets kadm.Offsets) (map[string]map[int32]error, error) {
	if g.Share {
		return adm.AlterShareGroupOffsets(ctx, g.Name, offsets)
	}
	committed, err := adm.CommitOffsets(ctx, g.Name, offsets)
	results := map[string]map[int32]error{}
	for topic, partitions := range committed {
		results[topic] = map[int32]error{}
		for id, o := range partitions {
			results[topic][id] = o.Err
		}
	}
	return results, err
}
