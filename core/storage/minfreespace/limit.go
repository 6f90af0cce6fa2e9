package minfreespace

import (
	"context"
	"sync/atomic"
	"time"
)

// Counting the files of many partitions takes a while, so each count is followed by a pause of several times its duration.
const (
	// recountInterval is the shortest pause of a broker that writes little. It bounds how long freed space goes unnoticed.
	recountInterval = time.Second
	// The pauses after a count, as multiples of its duration.
	pauseIfAmple, pauseIfLow, pauseIfBusy = 100, 10, 1
)

// A limiter estimates how much of disk.max.bytes is left: it counts the data directory's files from time to time, and adds
// what may have been written since. It is safe for concurrent use.
type limiter struct {
	used    func() int64
	written *atomic.Int64 // Gauge.written

	limit atomic.Int64 // in bytes; 0 means none
	count atomic.Pointer[count]
}

// A count is one measurement of the data directory.
type count struct {
	used    int64
	written int64 // limiter.written when it began
	ended   time.Time
	took    time.Duration
}

func (l *limiter) set(limit int64) {
	if limit > 0 && l.limit.Load() == 0 {
		l.recount()
	}
	l.limit.Store(limit)
}

func (l *limiter) recount() {
	c, began := &count{written: l.written.Load()}, time.Now()
	c.used = l.used()
	c.ended, c.took = time.Now(), time.Since(began)
	l.count.Store(c)
}

// left returns the bytes that the limit leaves.
func (l *limiter) left() int64 {
	limit := l.limit.Load()
	if limit == 0 {
		return limitless
	}
	c := l.count.Load()
	return max(0, limit-c.used-l.uncounted(c))
}

func (l *limiter) uncounted(c *count) int64 { return copies * (l.written.Load() - c.written) }

// due reports whether to count again. That is urgent once the estimate makes up a good part of the room above the floor.
func (l *limiter) due(r Reading) bool {
	if l.limit.Load() == 0 {
		return false
	}
	c := l.count.Load()
	switch paused := time.Since(c.ended); {
	case l.uncounted(c) > max(l.left()-r.Floor, r.Floor/4)/4:
		return paused >= pauseIfBusy*c.took
	case r.Level >= Low:
		return paused >= max(recountInterval, pauseIfLow*c.took)
	default:
		return paused >= max(recountInterval, pauseIfAmple*c.took)
	}
}

// run counts whenever that is due, until ctx ends.
func (l *limiter) run(ctx context.Context, reading func() Reading) {
	tick := time.NewTicker(sampleInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if l.due(reading()) {
			l.recount()
		}
	}
}
