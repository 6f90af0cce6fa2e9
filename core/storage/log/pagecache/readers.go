package pagecache

import (
	"sync/atomic"
	"time"
)

// readGrace is how long a read counts as evidence of a reader.
const readGrace = time.Minute

// readers tracks how much of the page cache a log's readers need. Times are in Unix nanoseconds.
type readers struct {
	windowStart atomic.Int64 // the records before this offset have left the window
	lastLagged  atomic.Int64 // when one of those records was last read
	lastRead    atomic.Int64 // when any record was last read, to within a second
}

func since(unixNano int64) time.Duration { return time.Since(time.Unix(0, unixNano)) }

// lagging reports whether a reader needs more than the window.
func (r *readers) lagging() bool { return since(r.lastLagged.Load()) < readGrace }

func (r *readers) absent() bool { return since(r.lastRead.Load()) >= readGrace }

func (r *readers) note(offset int64) {
	now := time.Now().UnixNano()
	if now-r.lastRead.Load() >= int64(time.Second) { // a store for every read would bounce the cache line between cores
		r.lastRead.Store(now)
	}
	if offset < r.windowStart.Load() {
		r.lastLagged.Store(now)
	}
}
