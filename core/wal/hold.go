package wal

import (
	"sync/atomic"
	"time"
)

// maxHold is the longest that a frame waits for the append that was announced with Reservation.ExpectMore.
const maxHold = 5 * time.Millisecond

// hold tracks whether the queue has frames that wait for an announced append. Its timer covers a sender that
// stalls. It is left running when a round starts, because restarting it for every round costs more.
type hold struct {
	atOnce  chan struct{} // Committer.atOnce
	frames  atomic.Bool   // a frame was held since the last requestRound
	running atomic.Bool
	timer   *time.Timer
}

func newHold(atOnce chan struct{}) *hold {
	h := &hold{atOnce: atOnce}
	h.timer = time.AfterFunc(time.Hour, func() {
		h.running.Store(false) // first, so that the round covers every frame that found the timer running
		h.release()
	})
	h.timer.Stop()
	return h
}

// add makes sure that a round is requested within maxHold. The frame must already be in the queue.
func (h *hold) add() {
	h.frames.Store(true)
	if !h.running.Swap(true) {
		h.timer.Reset(maxHold)
	}
}

// release requests a round if frames are held.
func (h *hold) release() {
	if h.frames.Load() {
		h.requestRound()
	}
}

func (h *hold) requestRound() {
	h.frames.Store(false)
	kick(h.atOnce)
}

// ExpectNoMore withdraws the announcements of Reservation.ExpectMore, for all logs. It does not block.
func (p *Participant) ExpectNoMore() { p.c.hold.release() }
