package timeseries

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/group"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/grouplag"
)

const (
	// maxNodeOffsets bounds the committed offsets that one node reports.
	maxNodeOffsets = 500_000
	// timesBudget bounds how long a node reads timestamps for one question. The rest follows with the next ones.
	timesBudget = 300 * time.Millisecond
)

// nodeOffsets is one node's share of a Survey. The types below keep numbers in columns, which are compact as JSON.
type nodeOffsets struct {
	Extents []topicExtents
	Groups  []groupOffsets
	Trouble string // why some groups are missing
}

type topicExtents struct {
	Topic                 string
	ID                    []byte // tells a recreated topic from the one that the asking node knows
	Partitions, Epochs    []int32
	Starts, Ends, Stables []int64
}

type groupOffsets struct {
	Group    []byte // JSON would alter a string that is not UTF-8
	Share    bool   `json:",omitempty"`
	Members  int
	Topics   []topicOffsets // by name
	Assigned []string       `json:",omitempty"`
}

type topicOffsets struct {
	Topic      string
	Partitions []int32
	Offsets    []int64
	// Only a share group has Runs, the finished offsets after each of Offsets.
	Runs [][]grouplag.Run `json:",omitempty"`
	// Only a question for times has Isolations.
	Isolations []replica.Isolation `json:",omitempty"`
}

func (t *topicOffsets) position(i int, share bool) grouplag.Position {
	p := grouplag.Position{Offset: t.Offsets[i], Share: share}
	if i < len(t.Runs) {
		p.Finished = t.Runs[i]
	}
	return p
}

// appendOffset continues the last topic if it can.
func appendOffset(topics []topicOffsets, topic string, partition int32, offset int64) []topicOffsets {
	if len(topics) == 0 || topics[len(topics)-1].Topic != topic {
		topics = append(topics, topicOffsets{Topic: topic})
	}
	t := &topics[len(topics)-1]
	t.Partitions, t.Offsets = append(t.Partitions, partition), append(t.Offsets, offset)
	return topics
}

func (h *History) ownOffsets(ctx context.Context, _ struct{}) (own nodeOffsets, _ error) {
	ctx, cancel := context.WithTimeout(ctx, askWait/2) // a stuck coordinator must not cost the extents
	defer cancel()
	positions, err := h.cfg.Groups.Positions(ctx, maxNodeOffsets)
	if err != nil {
		own.Trouble = err.Error()
	}
	for _, p := range positions {
		slices.SortFunc(p.Offsets, func(a, b group.Committed) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
		})
		g := groupOffsets{Group: []byte(p.Group), Share: p.Share, Members: p.Members, Assigned: p.Assigned}
		for _, o := range p.Offsets {
			g.Topics = appendOffset(g.Topics, o.Topic, o.Partition, o.Offset)
			if t := &g.Topics[len(g.Topics)-1]; p.Share {
				t.Runs = append(t.Runs, o.Finished)
			}
		}
		own.Groups = append(own.Groups, g)
	}
	own.Extents = h.ownExtents()
	return own, nil
}

func (h *History) ownExtents() (topics []topicExtents) {
	img, index := h.cfg.Image(), map[metadata.UUID]int{}
	for _, e := range h.cfg.Replicas.Extents() {
		at, ok := index[e.Topic]
		if !ok {
			topic, exists := img.TopicByID(e.Topic)
			if !exists {
				continue
			}
			at, index[e.Topic] = len(topics), len(topics)
			topics = append(topics, topicExtents{Topic: topic.Name, ID: topic.ID[:]})
		}
		t := &topics[at]
		t.Partitions, t.Epochs = append(t.Partitions, e.Partition), append(t.Epochs, e.LeaderEpoch)
		t.Starts, t.Ends = append(t.Starts, e.Start), append(t.Ends, e.End)
		t.Stables = append(t.Stables, e.Stable)
	}
	return topics
}

// What ownTimes returns in place of a timestamp.
const (
	unknownTime = -1
	noRecords   = -2 // the group gets no record after the offset
)

// ownTimes returns the timestamps at the offsets, in their order, with unknownTime for those that it does not get to. For each, the
// offset after the aborted records there follows in the same list.
func (h *History) ownTimes(ctx context.Context, topics []topicOffsets) (times []int64, _ error) {
	ctx, cancel := context.WithTimeout(ctx, timesBudget)
	defer cancel()
	img := h.cfg.Image()
	var nexts []int64
	for _, t := range topics {
		for i := range min(len(t.Partitions), len(t.Offsets), len(t.Isolations)) {
			millis, next := int64(unknownTime), t.Offsets[i]
			if len(times) == 0 || ctx.Err() == nil { // even a slow node makes progress
				millis, next = h.timeAt(img, t, i)
			}
			times, nexts = append(times, millis), append(nexts, next)
		}
	}
	return append(times, nexts...), nil
}

// timeAt answers for one of a topic's offsets.
func (h *History) timeAt(img *metadata.Image, asked topicOffsets, i int) (millis, next int64) {
	t, ok := img.Topic(asked.Topic)
	if !ok {
		return unknownTime, asked.Offsets[i]
	}
	ahead, err := h.cfg.Replicas.TimeAt(t.ID, asked.Partitions[i], asked.Offsets[i], asked.Isolations[i])
	switch {
	case err != nil: // a consumer that reads there gets the error
		return unknownTime, asked.Offsets[i]
	case ahead.Unfinished || ahead.Timestamp < 0:
		return unknownTime, ahead.Next
	case !ahead.Found:
		return noRecords, ahead.Next
	}
	return ahead.Timestamp, ahead.Next
}
