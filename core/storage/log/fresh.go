package log

import (
	"sync/atomic"
	"time"
)

const (
	// freshTime is how long appended bytes are taken to be in memory still, where a disk cannot have damaged them.
	freshTime = 500 * time.Millisecond
	// freshBytes is the size below which a span is checked however fresh it is, because that costs little.
	freshBytes = 64 << 10
)

// freshness dates the end of a segment by the sizes that large reads have seen, so appends pay nothing for it. A log
// that no reader follows has no fresh bytes.
type freshness struct {
	seen atomic.Pointer[[2]sighting] // the older one first
}

// A sighting says that the bytes from position size on were appended after a time.
type sighting struct {
	time time.Time
	size int64
}

// note records a size that was loaded after now.
func (f *freshness) note(now time.Time, size int64) {
	latest := sighting{now, size}
	switch seen := f.seen.Load(); {
	case seen == nil:
		f.seen.Store(&[2]sighting{latest, latest})
	case now.Sub(seen[1].time) >= freshTime/2:
		f.seen.Store(&[2]sighting{seen[1], latest})
	}
}

// covers reports whether the bytes from a position on are younger than freshTime.
func (f *freshness) covers(now time.Time, at int64) bool {
	if seen := f.seen.Load(); seen != nil {
		for _, s := range seen {
			if at >= s.size && now.Sub(s.time) < freshTime {
				return true
			}
		}
	}
	return false
}

// fresh reports whether s needs no check: the append verified its batches a moment ago.
func (s *Span) fresh() bool {
	if s.size < freshBytes {
		return false
	}
	seg := s.segment
	now := seg.dir.now()
	covered := seg.fresh.covers(now, s.at)
	seg.fresh.note(now, seg.size.Load())
	if !covered {
		return false
	}
	// The search may have come here through older headers.
	sc := seg.headers(s.at, s.at+s.size)
	defer sc.Release()
	first := sc.Peek(s.at)
	return first != nil && first.BaseOffset() == s.request.from
}
