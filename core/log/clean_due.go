package log

import (
	"context"
	"time"
)

// CleanPolicy says what Clean may do, and when it is worth it.
type CleanPolicy struct {
	// UpTo is the high watermark: nothing at or after it is compacted. Neither is what
	// an open transaction may still change, nor the active segment.
	UpTo int64
	// MinDirtyRatio is the share of bytes that no compaction has seen above which one is
	// worth it: never with 1. Kafka: min.cleanable.dirty.ratio.
	MinDirtyRatio float64
	// MinLag is how long a record stays as it is. Kafka: min.compaction.lag.ms.
	MinLag time.Duration
	// MaxLag is the age of a record that no compaction has seen from which on one is due
	// whatever the ratio; 0: none. Kafka: max.compaction.lag.ms.
	MaxLag time.Duration
	// DeleteRetention is how long tombstones stay. Kafka: delete.retention.ms.
	DeleteRetention time.Duration
	// MapBytes bounds the memory for keys. If not all fit, the rest is left for the next
	// time. Kafka: log.cleaner.dedupe.buffer.size.
	MapBytes int
	// Throttle, if not nil, is told of bytes that were read or written and may wait.
	Throttle func(ctx context.Context, bytes int) error
}

// Dirt is what a Clean would find.
type Dirt struct {
	CleanBytes, DirtyBytes int64 // of what may be compacted: seen by a former one, and not
	Due                    bool
}

// Ratio is the share of dirty bytes.
func (d Dirt) Ratio() float64 {
	if d.DirtyBytes == 0 {
		return 0
	}
	return float64(d.DirtyBytes) / float64(d.CleanBytes+d.DirtyBytes)
}

// Dirt tells if Clean is worth it. It reads one batch header at most.
func (l *Log) Dirt(p CleanPolicy) (Dirt, error) {
	l.mu.Lock()
	clean := l.syncer.checkpoint.Clean
	l.mu.Unlock()
	if err := l.health.err(); err != nil {
		return Dirt{}, err
	}
	segments := l.pub.view.Load().segments
	p.UpTo = l.LastStable(p.UpTo)
	n := p.compactable(segments, l.dir.now())
	var d Dirt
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
	if first == nil {
		return d, nil
	}
	d.Due = d.Ratio() > p.MinDirtyRatio
	if d.Due || p.MaxLag <= 0 {
		return d, nil
	}
	var err error
	d.Due, err = l.reader.overdue(first, p.MaxLag)
	return d, err
}

// compactable is how many of the first segments may be compacted: sealed ones, below
// the limits of p.
func (p CleanPolicy) compactable(segments []*segment, now time.Time) (n int) {
	for n < len(segments)-1 && segments[n+1].base <= p.UpTo {
		newest := segments[n].newest()
		if p.MinLag > 0 && newest >= 0 && now.Sub(time.UnixMilli(newest)) < p.MinLag {
			break
		}
		n++
	}
	return n
}

// overdue tells if the first batch of s is older than lag.
func (r *reader) overdue(s *segment, lag time.Duration) (due bool, err error) {
	err = r.stable(func(*view) error {
		sc := s.headers(0, s.size.Load())
		defer sc.Release()
		b, _, err := sc.Next()
		if isClosed(err) {
			return nil // deleted meanwhile
		}
		if err != nil || b == nil {
			return s.corrupt(err)
		}
		due = b.MaxTimestamp() >= 0 && r.dir.now().Sub(time.UnixMilli(b.MaxTimestamp())) > lag
		return nil
	})
	return due, err
}
