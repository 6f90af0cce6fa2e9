package log

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/protocol/record"
)

// CleanPolicy defines what Clean may remove and when a compaction is due.
type CleanPolicy struct {
	// UpTo is the high watermark. Compaction stops there, at the first undecided transaction or at the
	// active segment, whichever comes first.
	UpTo int64
	// MinDirtyRatio is the share of uncompacted bytes above which a compaction is due. Kafka:
	// min.cleanable.dirty.ratio.
	MinDirtyRatio float64
	// MinLag is how long a record is exempt from compaction. Kafka: min.compaction.lag.ms.
	MinLag time.Duration
	// MaxLag makes a compaction due, whatever the ratio, once an uncompacted record is this old. 0
	// means no limit. Kafka: max.compaction.lag.ms.
	MaxLag time.Duration
	// DeleteRetention is how long tombstones stay, and the markers of transactions that have no batch
	// left. Kafka: delete.retention.ms.
	DeleteRetention time.Duration
	// KeepMarkersBefore is the offset before which markers stay longer, for readers that must not miss one.
	KeepMarkersBefore int64
	// KeepTombstones makes all tombstones stay longer, likewise.
	KeepTombstones bool
	// Urgent makes a compaction seal and include the active segment, because no append will end it on a full disk.
	Urgent bool
	// MapBytes bounds the memory for keys. Keys that do not fit are left for the next compaction.
	// Kafka: log.cleaner.dedupe.buffer.size.
	MapBytes int
	// Throttle, if not nil, is called with the number of bytes read or written, and may block.
	Throttle func(ctx context.Context, bytes int) error
}

// Dirt describes the portion of a log that may be compacted.
type Dirt struct {
	CleanBytes, DirtyBytes int64 // sizes of the compacted and uncompacted parts; expired markers count as uncompacted
	Due                    bool
	// Lacks is how many more bytes must be free before a segment that compaction has skipped can be rewritten, or 0.
	Lacks int64
}

// Ratio returns the share of dirty bytes.
func (d Dirt) Ratio() float64 {
	if d.DirtyBytes == 0 {
		return 0
	}
	return float64(d.DirtyBytes) / float64(d.CleanBytes+d.DirtyBytes)
}

// Dirt reports whether a compaction is due. It reads at most one batch header. After one that lacked room, the next is due
// only once there is more room, or more to compact.
func (l *Log) Dirt(p CleanPolicy) (Dirt, error) {
	m := <-l.maintainer
	segments := l.pub.view.Load().segments
	p.UpTo = l.writer.producers.LastStable(p.UpTo)
	n := p.compactable(segments, l.dir.clock.Reached())
	clean, expired := m.syncer.checkpoint.Clean, m.pruner.expiredBytes(p, segments[n].base)
	blocked, lacks := m.pruner.blocked()
	l.giveBack(m)
	if err := l.health.err(); err != nil {
		return Dirt{}, err
	}
	d := Dirt{Lacks: lacks}
	var first *segment
	for i, s := range segments[:n] {
		if segments[i+1].base <= clean {
			d.CleanBytes += s.size.Load()
			continue
		}
		if first == nil {
			first = s
		}
		d.DirtyBytes += s.size.Load()
	}
	expired = min(expired, d.CleanBytes) // retention may have deleted some
	d.CleanBytes, d.DirtyBytes = d.CleanBytes-expired, d.DirtyBytes+expired
	if p.seals(segments, l.End(), l.dir.clock.Reached()) {
		d.DirtyBytes, d.Due = d.DirtyBytes+segments[n].size.Load(), true
		return d, nil
	}
	if blocked != nil && segments[n].base <= blocked.end {
		return d, nil
	}
	d.Due = d.DirtyBytes > 0 && d.Ratio() > p.MinDirtyRatio
	if d.Due || first == nil || p.MaxLag <= 0 {
		return d, nil
	}
	var err error
	d.Due, err = l.reader.overdue(first, p.MaxLag)
	return d, err
}

// compactable returns the number of leading segments that may be compacted under p.
func (p CleanPolicy) compactable(segments []*segment, now time.Time) (n int) {
	for n < len(segments)-1 && segments[n+1].base <= p.UpTo && !p.tooYoung(segments[n], now) {
		n++
	}
	return n
}

func (p CleanPolicy) tooYoung(s *segment, now time.Time) bool {
	newest := s.newest()
	return p.MinLag > 0 && newest >= 0 && now.Sub(time.UnixMilli(newest)) < p.MinLag
}

// minUrgentSegment is the size below which an active segment frees less than its successor's files take.
const minUrgentSegment = 64 << 10

// seals reports whether the active segment, which ends at offset end, is to be sealed and compacted.
func (p CleanPolicy) seals(segments []*segment, end int64, now time.Time) bool {
	last := len(segments) - 1
	return p.Urgent && end <= p.UpTo && segments[last].size.Load() >= minUrgentSegment &&
		!p.tooYoung(segments[last], now) && p.compactable(segments, now) == last
}

// overdue reports whether the first batch of s is older than lag.
func (r *reader) overdue(s *segment, lag time.Duration) (due bool, err error) {
	err = r.stable(func(v *view) error {
		i := slices.Index(v.segments, s)
		if i < 0 {
			return nil // deleted meanwhile
		}
		return r.visit(v, i, s.base, func(b record.Batch, _ int64) (bool, error) {
			due = b.MaxTimestamp() >= 0 && r.dir.clock.Reached().Sub(time.UnixMilli(b.MaxTimestamp())) > lag
			return false, nil
		})
	})
	return due, err
}
