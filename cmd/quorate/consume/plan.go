package consume

import (
	"context"
	"maps"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/adminclient"
)

// position is where to begin in each partition.
type position struct {
	fromEnd bool
	n       int64 // an offset or, with fromEnd, the number of records before the end
}

func parseOffset(s string) (position, error) {
	switch s {
	case "start", "beginning", "earliest":
		return position{}, nil
	case "end", "latest":
		return position{fromEnd: true}, nil
	}
	digits, fromEnd := strings.CutPrefix(s, "-")
	n, err := strconv.ParseInt(digits, 10, 64)
	if err != nil || n < 0 {
		return position{}, cli.Usagef("--offset is %q, which is not start, end, an offset or -N", s)
	}
	return position{fromEnd, n}, nil
}

// in returns the starting offset in a partition whose offsets run from start to end.
func (p position) in(start, end int64) int64 {
	at := p.n
	if p.fromEnd {
		at = end - p.n
	}
	return min(max(at, start), end)
}

// span is the part of a partition that is still to be read: the offsets from next up to, but not including, end.
type span struct{ next, end int64 }

// planner decides what a consumer reads, given the state of the cluster when it starts.
type planner struct {
	at        position
	ranges    adminclient.LogRanges
	stable    kadm.ListedOffsets                // the last stable offsets; nil unless only committed records are read
	openEnds  kadm.ListedOffsets                // the high watermarks just before stable was read; nil without -e
	committed map[adminclient.PartitionID]int64 // of the group, if there is one
	selected  []adminclient.PartitionID
}

func (p planner) spans(partitions []adminclient.PartitionID) (map[adminclient.PartitionID]span, error) {
	spans, known := map[adminclient.PartitionID]span{}, p.knownTopics()
	for _, id := range partitions {
		start, highWatermark, err := p.ranges.Of(id)
		end := highWatermark
		if err == nil && p.stable != nil {
			end, err = adminclient.ListedOffset(p.stable, id)
		}
		if err != nil {
			return nil, err
		}
		end = max(end, start)
		next, ok := p.committed[id]
		switch {
		case ok && next >= start && next <= highWatermark:
		case known[id.Topic]: // the partition was added, or the group's offset is no longer in it
			next = start
		case p.at.fromEnd:
			next = p.at.in(start, end)
		default: // an explicit offset may lie within an open transaction
			next = p.at.in(start, highWatermark)
		}
		spans[id] = span{next, end}
	}
	return spans, nil
}

// knownTopics returns the topics in which the group has committed offsets.
func (p planner) knownTopics() map[string]bool {
	known := map[string]bool{}
	for id := range p.committed {
		known[id.Topic] = true
	}
	return known
}

// overridden counts the partitions that begin at their start although -o says otherwise.
func (p planner) overridden() (n int) {
	known := p.knownTopics()
	for _, id := range p.selected {
		if _, ok := p.committed[id]; !ok && known[id.Topic] && p.at != (position{}) {
			n++
		}
	}
	return n
}

// heldBack returns the partitions that an open transaction ends early.
func (p planner) heldBack() (held []adminclient.PartitionID) {
	for _, id := range p.selected {
		stable, known := p.stable.Lookup(id.Topic, id.Partition)
		if end, ok := p.openEnds.Lookup(id.Topic, id.Partition); known && ok && stable.Offset < end.Offset {
			held = append(held, id)
		}
	}
	return held
}

// firstOffsets returns the offsets that -o has chosen for a group. Unless they are committed, the next run would choose
// again, and skip the records that have arrived in between.
func (p planner) firstOffsets(spans map[adminclient.PartitionID]span) kadm.Offsets {
	first, known := kadm.Offsets{}, p.knownTopics()
	for id, s := range spans {
		if p.at != (position{}) && !known[id.Topic] {
			first.AddOffset(id.Topic, id.Partition, s.next, -1)
		}
	}
	return first
}

// groupAssignment tells a member where to begin in the planned partitions, if the group has no offsets for them.
func groupAssignment(spans map[adminclient.PartitionID]span) kgo.Opt {
	spans = maps.Clone(spans) // a drain changes them
	return kgo.AdjustFetchOffsetsFn(func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		for id, s := range spans {
			if o, assigned := offsets[id.Topic][id.Partition]; assigned && o.EpochOffset().Offset < 0 {
				offsets[id.Topic][id.Partition] = kgo.NewOffset().At(s.next)
			}
		}
		return offsets, nil
	})
}

// assignment tells a client without a group where to begin.
func assignment(spans map[adminclient.PartitionID]span) kgo.Opt {
	offsets := map[string]map[int32]kgo.Offset{}
	for id, s := range spans {
		if offsets[id.Topic] == nil {
			offsets[id.Topic] = map[int32]kgo.Offset{}
		}
		offsets[id.Topic][id.Partition] = kgo.NewOffset().At(s.next)
	}
	return kgo.ConsumePartitions(offsets)
}
