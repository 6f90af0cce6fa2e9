package wal

import (
	"sync/atomic"
	"time"
)

const (
	// maxLullWait is the longest that one write-back waits for a lull.
	maxLullWait = 10 * time.Millisecond
	// drainSpacing is the least time between the starts of two early drains, in syncs. On a disk whose
	// syncs take equally long whatever they cover, it bounds the share of the time that these drains waste.
	drainSpacing = 5
	// drainBytes is the most that is written back between two drains.
	drainBytes = 32 << 20
)

// pacer fits write-back into lulls (ADR 0016). A lull begins when a round ends and no other has been
// requested: the disk is then idle until the producers have read their responses and sent more.
type pacer struct {
	lull    chan struct{} // unbuffered, because a lull is of use only as it begins
	hurried chan struct{} // capacity 1

	fastestSync atomic.Int64 // in nanoseconds, of the rounds since the last drain; 0 without any

	// Owned by the write-back goroutine.
	undrained int64
	drained   time.Time
}

func newPacer() *pacer {
	return &pacer{lull: make(chan struct{}), hurried: make(chan struct{}, 1), drained: time.Now()}
}

// beginLull releases a waiting write-back, if there is one.
func (p *pacer) beginLull() {
	select {
	case p.lull <- struct{}{}:
	default:
	}
}

// hurry makes awaitLull check its condition again.
func (p *pacer) hurry() { kick(p.hurried) }

// awaitLull returns when a lull begins, when overdue reports true, or after maxLullWait.
func (p *pacer) awaitLull(overdue func() bool) {
	timeout := time.NewTimer(maxLullWait)
	defer timeout.Stop()
	for !overdue() {
		select {
		case <-p.hurried:
		case <-p.lull:
			return
		case <-timeout.C:
			return
		}
	}
}

// observeSync records how long a round's sync took. The caller holds Committer.turn.
func (p *pacer) observeSync(took time.Duration) {
	if fastest := time.Duration(p.fastestSync.Load()); fastest == 0 || took < fastest {
		p.fastestSync.Store(int64(took))
	}
}

// wrote records a write-back, and reports whether the device must be drained now. If producers wait for
// this disk, it is drained early, so that their next sync has less to cover. Durability does not depend on
// a drain, which may overtake a write from the page cache.
func (p *pacer) wrote(bytes int64, awaited bool) (drain bool) {
	fastest := time.Duration(p.fastestSync.Load())
	early := awaited && fastest > 0 && time.Since(p.drained) >= drainSpacing*fastest
	if p.undrained += bytes; !early && p.undrained < drainBytes {
		return false
	}
	p.undrained, p.drained = 0, time.Now()
	p.fastestSync.Store(0)
	return true
}
