package pagecache

import "time"

const (
	// burstTime defines a burst: Config.BurstBytes are written in less than this time.
	burstTime = 5 * time.Second
	// followerShare is how many times smaller the window is for followers without readers.
	followerShare = 16
	// followerTime is burstTime for that window. It admits a lower rate: allocating pages can slow a node
	// down so much that it never reaches the rate at which it would reuse them.
	followerTime = burstTime / 4
	// burstGrace is how long a log remains part of a burst after an extent has passed through the window.
	burstGrace = time.Second
)

// burst chooses the extents to evict. A leader without readers keeps all its pages, because its records have yet
// to be consumed.
type burst struct{ read, followers window }

func newBurst(limit int64) burst {
	followerLimit := max(limit/followerShare, min(limit, 1)) // only a limit of 0 disables the window
	return burst{
		read:      window{limit: limit, time: burstTime, covers: func(t *Tracker) bool { return !t.readers.absent() }},
		followers: window{limit: followerLimit, time: followerTime, covers: (*Tracker).idleFollower},
	}
}

// add records that a log has written e.
func (b *burst) add(e Extent, t *Tracker) {
	cached := cachedExtent{e, t, time.Now()}
	b.read.add(cached)
	b.followers.add(cached)
}

// nextEviction returns an extent to evict, if there is one.
func (b *burst) nextEviction() (cachedExtent, bool) {
	if e, ok := b.followers.nextEviction(); ok {
		return e, true
	}
	return b.read.nextEviction()
}

// A window holds the newest extents of all logs, because all of them count towards a burst. It evicts only
// from the logs that it covers.
type window struct {
	limit  int64         // in bytes; 0 disables the window
	time   time.Duration // an extent that passes through the window in less time is part of a burst
	covers func(*Tracker) bool

	extents []cachedExtent // oldest first
	bytes   int64          // in extents
}

type cachedExtent struct {
	Extent
	tracker *Tracker
	written time.Time
}

func (w *window) add(e cachedExtent) {
	if w.limit > 0 && e.Bytes > 0 {
		w.extents = append(w.extents, e)
		w.bytes += e.Bytes
	}
}

// nextEviction shrinks the window towards its limit, and stops at the first extent to evict.
func (w *window) nextEviction() (cachedExtent, bool) {
	for len(w.extents) > 0 && w.bytes-w.extents[0].Bytes >= w.limit {
		e := w.extents[0]
		w.extents[0], w.extents = cachedExtent{}, w.extents[1:]
		w.bytes -= e.Bytes
		if !w.covers(e.tracker) {
			continue
		}
		e.tracker.readers.windowStart.Store(e.End)
		if time.Since(e.written) >= w.time || e.tracker.readers.lagging() {
			continue
		}
		e.tracker.lastInBurst = time.Now()
		if !e.Uncached {
			return e, true
		}
	}
	return cachedExtent{}, false
}
