package wal

import (
	"sync/atomic"
	"time"
)

// maxHold is the longest that a frame waits for the append that was announced with Reservation.ExpectMore.
const maxHold = 5 * time.Millisecond

// holdTimer requests a round for held frames, in case the announced append fails or its sender stalls.
// It is never stopped, because a spare request costs less than a timer for each round.
type holdTimer struct {
	running atomic.Bool
	timer   *time.Timer
}

func newHoldTimer(atOnce chan struct{}) *holdTimer {
	h := &holdTimer{}
	h.timer = time.AfterFunc(time.Hour, func() {
		h.running.Store(false) // first, so that the round covers every frame that found the timer running
		kick(atOnce)
	})
	h.timer.Stop()
	return h
}

// start makes sure that a round is requested within maxHold.
func (h *holdTimer) start() {
	if !h.running.Load() && !h.running.Swap(true) {
		h.timer.Reset(maxHold)
	}
}
