package wal

import "time"

// An Extent is a part of a log's file whose write-back has started.
type Extent struct {
	File            string
	Position, Bytes int64
	End             int64 // an offset after its last record
}

const (
	// burstTime defines a burst: BurstCacheBytes are written in less than this time.
	burstTime = 5 * time.Second
	// unreadShare is how many times smaller the window is for logs without readers, such as most followers.
	unreadShare = 16
	// unreadTime is burstTime for that window. It admits a lower rate: allocating pages can slow a node
	// down so much that it never reaches the rate at which it would reuse them.
	unreadTime = burstTime / 4
)

// burstCache chooses the extents to evict from the page cache during a burst (ADR 0012). Only the
// write-back goroutine uses it.
type burstCache struct{ read, unread burstWindow }

// newBurstCache takes CommitConfig.BurstCacheBytes.
func newBurstCache(limit int64) burstCache {
	unreadLimit := max(limit/unreadShare, min(limit, 1)) // only a limit of 0 disables the window
	return burstCache{
		read:   burstWindow{limit: limit, time: burstTime},
		unread: burstWindow{limit: unreadLimit, time: unreadTime, unread: true},
	}
}

// add records that a log has written e.
func (b *burstCache) add(e Extent, r *readers) {
	cached := cachedExtent{e, r, time.Now()}
	b.read.add(cached)
	b.unread.add(cached)
}

// nextEviction returns an extent to evict, if there is one.
func (b *burstCache) nextEviction() (Extent, bool) {
	if e, ok := b.unread.nextEviction(); ok {
		return e, true
	}
	return b.read.nextEviction()
}

// A burstWindow holds the newest extents of all logs, because all of them count towards a burst. It evicts
// only those of logs with readers, or only those of logs without.
type burstWindow struct {
	limit  int64         // in bytes; 0 disables the window
	time   time.Duration // an extent that passes through the window in less time is part of a burst
	unread bool          // it evicts from logs without readers

	extents []cachedExtent // oldest first
	bytes   int64          // in extents
}

type cachedExtent struct {
	Extent
	readers *readers
	written time.Time
}

func (w *burstWindow) add(e cachedExtent) {
	if w.limit > 0 && e.Bytes > 0 {
		w.extents = append(w.extents, e)
		w.bytes += e.Bytes
	}
}

// nextEviction shrinks the window towards its limit, and stops at the first extent to evict.
func (w *burstWindow) nextEviction() (Extent, bool) {
	for len(w.extents) > 0 && w.bytes-w.extents[0].Bytes >= w.limit {
		e := w.extents[0]
		w.extents[0], w.extents = cachedExtent{}, w.extents[1:]
		w.bytes -= e.Bytes
		if e.readers.absent() != w.unread {
			continue
		}
		e.readers.windowStart.Store(e.End)
		if time.Since(e.written) >= w.time || e.readers.lagging() {
			continue
		}
		return e.Extent, true
	}
	return Extent{}, false
}
