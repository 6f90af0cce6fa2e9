package consume

import (
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/internal/cli"
	"github.com/quorate/quorate/core/view"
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

// offset is the position as the client resolves it.
func (p position) offset() kgo.Offset {
	switch {
	case p.fromEnd:
		return kgo.NewOffset().AtEnd().Relative(-p.n)
	case p.n == 0:
		return kgo.NewOffset().AtStart()
	default:
		return kgo.NewOffset().At(p.n)
	}
}

// span is the part of a partition that is still to be read: the offsets from next up to, but not including, end.
type span struct{ next, end int64 }

// planner decides what a consumer reads, given the state of the cluster when it starts.
type planner struct {
	at        position
	ranges    view.LogRanges
	stable    kadm.ListedOffsets         // the last stable offsets; nil unless only committed records are read
	committed map[view.PartitionID]int64 // of the group, if there is one
}

func (p planner) spans(partitions []view.PartitionID) (map[view.PartitionID]span, error) {
	spans := map[view.PartitionID]span{}
	for _, id := range partitions {
		start, highWatermark, err := p.ranges.Of(id)
		end := highWatermark
		if err == nil && p.stable != nil {
			end, err = view.ListedOffset(p.stable, id)
		}
		if err != nil {
			return nil, err
		}
		end = max(end, start)
		next, ok := p.committed[id]
		switch {
		case ok && next >= start && next <= highWatermark:
		case p.at.fromEnd:
			next = p.at.in(start, end)
		default: // an explicit offset may lie within an open transaction
			next = p.at.in(start, highWatermark)
		}
		spans[id] = span{next, end}
	}
	return spans, nil
}

// assignment tells a client without a group where to begin.
func assignment(spans map[view.PartitionID]span) kgo.Opt {
	offsets := map[string]map[int32]kgo.Offset{}
	for id, s := range spans {
		if offsets[id.Topic] == nil {
			offsets[id.Topic] = map[int32]kgo.Offset{}
		}
		offsets[id.Topic][id.Partition] = kgo.NewOffset().At(s.next)
	}
	return kgo.ConsumePartitions(offsets)
}
