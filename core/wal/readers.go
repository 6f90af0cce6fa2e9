package wal

import (
	"sync/atomic"
	"time"
)

const (
	// readGrace is how long a read counts as evidence of a reader.
	readGrace = time.Minute
	// evictionGrace is how long an eviction counts as evidence of a burst.
	evictionGrace = time.Second
)

// readers tracks how much of the page cache a log's readers need. Times are in Unix nanoseconds.
type readers struct {
	windowStart atomic.Int64 // the records before this offset have left the burst cache's window
	lastLagged  atomic.Int64 // when one of those records was last read
	read        atomic.Bool  // any record was read since the last call of unread

	lastRead, lastEvicted int64 // owned by the write-back goroutine
}

// lagging reports whether a reader needs more than the window.
func (r *readers) lagging() bool { return time.Since(time.Unix(0, r.lastLagged.Load())) < readGrace }

// unread reports whether the log is part of a burst and has no readers.
func (r *readers) unread(now time.Time) bool {
	if r.read.Swap(false) {
		r.lastRead = now.UnixNano()
	}
	return now.Sub(time.Unix(0, r.lastEvicted)) < evictionGrace && now.Sub(time.Unix(0, r.lastRead)) >= readGrace
}

// NoteRead records a read at offset, so that the records that readers need stay cached. It does not block.
func (p *Participant) NoteRead(offset int64) {
	r := &p.readers
	if !r.read.Load() { // an unconditional store would bounce the cache line between cores
		r.read.Store(true)
	}
	if offset < r.windowStart.Load() {
		r.lastLagged.Store(time.Now().UnixNano())
	}
}
