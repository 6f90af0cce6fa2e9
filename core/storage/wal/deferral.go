package wal

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// maxDeferral is the longest that Reservation.DeferSync can delay a round.
const maxDeferral = 5 * time.Millisecond

// deferral tracks whether the queue has frames whose sync is deferred. Its timer starts the sync if the rest of
// a request does not arrive. The timer keeps running across rounds, because restarting it for each costs more.
type deferral struct {
	atOnce  chan struct{} // Committer.atOnce
	expired prometheus.Counter
	epoch   time.Time
	due     atomic.Int64 // time from epoch until the deferred frames need a round; 0 without any
	running atomic.Bool
	timer   *time.Timer
}

func newDeferral(atOnce chan struct{}, expired prometheus.Counter) *deferral {
	d := &deferral{atOnce: atOnce, expired: expired, epoch: time.Now()}
	d.timer = time.AfterFunc(time.Hour, d.expire)
	d.timer.Stop()
	return d
}

// add makes sure that a round is requested within maxDeferral. The frame must already be in the queue.
func (d *deferral) add() {
	if d.due.Load() == 0 && d.due.CompareAndSwap(0, int64(time.Since(d.epoch)+maxDeferral)) {
		d.expireIn(maxDeferral)
	}
}

// expireIn starts the timer. If it is running, it was started for an earlier frame and expires sooner.
func (d *deferral) expireIn(wait time.Duration) {
	if !d.running.Swap(true) {
		d.timer.Reset(wait)
	}
}

func (d *deferral) expire() {
	d.running.Store(false) // first, so that due covers every frame that found the timer running
	due := time.Duration(d.due.Load())
	if due == 0 {
		return
	}
	if left := due - time.Since(d.epoch); left > 0 {
		d.expireIn(left)
		return
	}
	d.expired.Inc()
	d.requestRound()
}

// release requests a round if any frame is deferred.
func (d *deferral) release() {
	if d.due.Load() != 0 {
		d.requestRound()
	}
}

func (d *deferral) requestRound() {
	d.due.Store(0)
	kick(d.atOnce)
}

// StartDeferredSync starts any deferred sync, for all logs. It does not block.
func (c *Committer) StartDeferredSync() { c.deferral.release() }
