package wal

import (
	"sync/atomic"
	"time"
)

// An Extent is a part of a log's file whose write-back has started.
type Extent struct {
	File            string
	Position, Bytes int64
	End             int64 // an offset after its last record
}

const (
	// burstTime defines a burst: BurstCacheBytes are written in less than this time.
	burstTime = 5 * time.Second
	// lagGrace is how long a log stays exempt from eviction after a lagging read.
	lagGrace = time.Minute
)

// burstCache chooses the extents to evict from the page cache during a burst (ADR 0012). Only the
// write-back goroutine uses it.
type burstCache struct {
	limit  int64          // CommitConfig.BurstCacheBytes
	window []cachedExtent // the newest extents of all logs, oldest first
	bytes  int64          // in window
}

type cachedExtent struct {
	Extent
	readers *readerLag
	written time.Time
}

// add records that a log has written e.
func (b *burstCache) add(e Extent, readers *readerLag) {
	if b.limit > 0 && e.Bytes > 0 {
		b.window = append(b.window, cachedExtent{e, readers, time.Now()})
		b.bytes += e.Bytes
	}
}

// nextEviction shrinks the window towards its limit, and stops at the first extent to evict.
func (b *burstCache) nextEviction() (Extent, bool) {
	for len(b.window) > 0 && b.bytes-b.window[0].Bytes >= b.limit {
		e := b.window[0]
		b.window[0], b.window = cachedExtent{}, b.window[1:]
		b.bytes -= e.Bytes
		e.readers.windowStart.Store(e.End)
		if time.Since(e.written) < burstTime && !e.readers.lagging() {
			return e.Extent, true
		}
	}
	return Extent{}, false
}

// readerLag tracks whether a log has readers that need more than the burst cache's window.
type readerLag struct {
	windowStart atomic.Int64 // the records before this offset have left the window
	lastLagged  atomic.Int64 // when one of those records was last read, in Unix nanoseconds
}

func (r *readerLag) lagging() bool { return time.Since(time.Unix(0, r.lastLagged.Load())) < lagGrace }

// NoteRead records a read at offset, so that a lagging reader's records stay cached. It does not block.
func (p *Participant) NoteRead(offset int64) {
	if offset < p.readers.windowStart.Load() {
		p.readers.lastLagged.Store(time.Now().UnixNano())
	}
}
