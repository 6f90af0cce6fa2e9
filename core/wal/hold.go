package wal

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// maxHold is the longest that a frame waits for the append that was announced with Reservation.ExpectMore.
const maxHold = 5 * time.Millisecond

// hold tracks whether the queue has frames that wait for an announced append. Its timer covers a sender that
// stalls. It is left running when a round starts, because restarting it for every round costs more.
type hold struct {
	atOnce  chan struct{} // Committer.atOnce
	expired prometheus.Counter
	epoch   time.Time
	due     atomic.Int64 // time from epoch until the frames held since the last requestRound need a round; 0 without any
	running atomic.Bool
	timer   *time.Timer
}

func newHold(atOnce chan struct{}, expired prometheus.Counter) *hold {
	h := &hold{atOnce: atOnce, expired: expired, epoch: time.Now()}
	h.timer = time.AfterFunc(time.Hour, h.expire)
	h.timer.Stop()
	return h
}

// add makes sure that a round is requested within maxHold. The frame must already be in the queue.
func (h *hold) add() {
	if h.due.Load() == 0 && h.due.CompareAndSwap(0, int64(time.Since(h.epoch)+maxHold)) {
		h.expireIn(maxHold)
	}
}

// expireIn starts the timer. If it is running, it was started for an earlier frame and expires sooner.
func (h *hold) expireIn(d time.Duration) {
	if !h.running.Swap(true) {
		h.timer.Reset(d)
	}
}

func (h *hold) expire() {
	h.running.Store(false) // first, so that due covers every frame that found the timer running
	due := time.Duration(h.due.Load())
	if due == 0 {
		return
	}
	if left := due - time.Since(h.epoch); left > 0 {
		h.expireIn(left)
		return
	}
	h.expired.Inc()
	h.requestRound()
}

// release requests a round if frames are held.
func (h *hold) release() {
	if h.due.Load() != 0 {
		h.requestRound()
	}
}

func (h *hold) requestRound() {
	h.due.Store(0)
	kick(h.atOnce)
}

// ExpectNoMore withdraws the announcements of Reservation.ExpectMore, for all logs. It does not block.
func (c *Committer) ExpectNoMore() { c.hold.release() }
