// Package grouplag defines how far a group is behind. The command line, the console, the metrics and the share API gather
// their facts in different ways, and all compute the lag here.
//
// A group's lag is the sum of [Position.In] over every partition of its topics. Those are the topics in which it has
// an offset, or of which a member holds a partition.
//
// For a group that reads only committed records, the log ends at the last stable offset, and the aborted records at its
// position do not count. A broker cannot know the isolation level of a consumer group. It assumes that one, which raises no false alert.
package grouplag

import "time"

// None stands for an offset that does not exist or is not known.
const None = -1

// Log is the range of offsets that consumers can read in a partition. End is None if no leader has reported it.
type Log struct{ Start, End int64 }

// Run is a range of offsets that includes Last.
type Run struct{ First, Last int64 }

// Offsets counts the offsets of runs.
func Offsets(runs []Run) (n int64) {
	for _, r := range runs {
		n += r.Last - r.First + 1
	}
	return n
}

// Position is a group's progress in one partition.
type Position struct {
	// Offset is the committed offset, the start offset of a share group, or None.
	Offset int64
	Share  bool
	// Finished lists what a share group has accepted or archived beyond Offset, in order and without overlap.
	Finished []Run
}

// Next returns the first offset of the log that the group has yet to consume, or the log's end.
func (p Position) Next(log Log) int64 {
	next := max(p.Offset, log.Start)
	for _, r := range p.Finished {
		if r.First <= next {
			next = max(next, r.Last+1)
		}
	}
	return min(next, log.End) // the position may have been read after the end
}

// In returns the lag in a log, without its age. A consumer group without an offset is behind by the whole log. A share
// group without one has not been given a start yet, so the partition does not count.
func (p Position) In(log Log) Lag {
	switch {
	case p.Share && p.Offset < 0:
		return Lag{}
	case log.End < 0:
		return Lag{Unknown: 1}
	}
	next := p.Next(log)
	records := log.End - next
	for _, r := range p.Finished {
		records -= max(0, min(r.Last+1, log.End)-max(r.First, next))
	}
	return Lag{Records: records, Counted: 1}
}

// Move returns what a group would skip and read again if it continued at an offset of the log, with nothing finished
// beyond that. The group must have an offset.
func (p Position) Move(log Log, to int64) (skipped, repeated []Run) {
	add := func(runs []Run, first, end int64) []Run {
		if first >= end {
			return runs
		}
		return append(runs, Run{first, end - 1})
	}
	next := min(max(p.Offset, log.Start), log.End)
	repeated = add(repeated, to, next)
	for _, r := range p.Finished {
		skipped = add(skipped, next, min(r.First, to))
		repeated = add(repeated, max(r.First, next, to), min(r.Last+1, log.End))
		next = max(next, r.Last+1)
	}
	return add(skipped, next, to), repeated
}

// Lag is how far a group is behind in some partitions. The zero value covers none.
type Lag struct {
	// Records counts offsets, so it includes transaction markers and records that compaction has removed. It also includes
	// aborted records behind the next one that the group will get.
	Records int64
	// Age is how old the oldest record is that the group has yet to get, by the timestamp of its batch. It is 0 if
	// there is none.
	Age time.Duration
	// Counted is the number of partitions in Records, and Undated of those among them whose age is not known. Unknown
	// is the number of the others, which usually have no leader.
	Counted, Undated, Unknown int32
}

// Plus combines the lags of different partitions.
func (l Lag) Plus(other Lag) Lag {
	return Lag{l.Records + other.Records, max(l.Age, other.Age), l.Counted + other.Counted, l.Undated + other.Undated, l.Unknown + other.Unknown}
}

// Without leaves out offsets that the group cannot get.
func (l Lag) Without(offsets int64) Lag {
	l.Records -= min(max(offsets, 0), l.Records)
	return l
}

// Exact reports whether Records is the whole lag.
func (l Lag) Exact() bool { return l.Counted > 0 && l.Unknown == 0 }

// ExactAge reports whether Age covers every partition.
func (l Lag) ExactAge() bool { return l.Exact() && l.Undated == 0 }

// HasRecords reports whether Records may be shown: it is exact, or a lower bound above zero.
func (l Lag) HasRecords() bool { return l.Exact() || l.Records > 0 }

// HasAge is like HasRecords, for Age in whole seconds.
func (l Lag) HasAge() bool { return l.ExactAge() || l.Age >= time.Second }
