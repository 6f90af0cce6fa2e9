package writeback

import (
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
)

// readGrace is how long a read counts as evidence of a reader.
const readGrace = time.Minute

// readers tracks how much of the page cache a log's readers need.
type readers struct {
	windowStart atomic.Int64      // the records before this offset have left the window
	lastLagged  monotonic.Instant // when one of those records was last read
	lastRead    monotonic.Instant // when any record was last read, to within a second
}

// lagging reports whether a reader needs more than the window.
func (r *readers) lagging() bool { return time.Since(r.lastLagged.Load()) < readGrace }

func (r *readers) absent() bool { return time.Since(r.lastRead.Load()) >= readGrace }

func (r *readers) note(offset int64) {
	now := time.Now()
	r.lastRead.Renew(now, time.Second) // a store for every read would bounce the cache line between cores
	if offset < r.windowStart.Load() {
		r.lastLagged.Store(now)
	}
}
