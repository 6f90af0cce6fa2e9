package grayfailure

import (
	"errors"
	"io"
	"math/bits"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/cluster/interbroker"
)

const (
	// A link is lossy if lossyLate of its last lateWindow exchanges were late, and clean with at most cleanLate.
	// The loss of a fifth of the packets delays about a third of the exchanges, so the share must be well below that.
	lateWindow = 16
	lossyLate  = 3
	cleanLate  = 1
)

// link records the exchanges that this broker starts with one peer.
type link struct {
	peer int32
	stop func()

	mu      sync.Mutex
	waiting time.Time // when the first attempt since the last completed exchange began; zero if there is none
	best    distance
	proven  bool  // an exchange has completed
	late    uint  // a bit for each exchange, the newest lowest
	failure error // of the last attempt
}

// distance is the fastest exchange of the present period and the last one. It expires, because a route can grow longer.
type distance struct {
	present, last time.Duration
	began         time.Time // of the present period
}

func (d *distance) add(cfg Config, took time.Duration, now time.Time) {
	switch {
	case d.began.IsZero():
		*d = distance{took, took, now}
	case now.Sub(d.began) >= cfg.distancePeriod():
		*d = distance{took, d.present, now}
	}
	d.present = min(d.present, took)
}

func (d *distance) roundTrip() time.Duration { return min(d.present, d.last) }

func (l *link) begin(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting.IsZero() {
		l.waiting = now
	}
}

// end records an attempt. One that fails at once says nothing about lost packets.
func (l *link) end(cfg Config, took time.Duration, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failure = err
	if err == nil {
		l.best.add(cfg, took, time.Now())
		l.proven, l.waiting = true, time.Time{}
	}
	switch {
	case took >= l.best.roundTrip()+cfg.late():
		l.late = (l.late<<1 | 1) % (1 << lateWindow)
	case err == nil:
		l.late = l.late << 1 % (1 << lateWindow)
	}
}

// excuse forgets the delays so far, because this process was not running.
func (l *link) excuse(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.late = 0; !l.waiting.IsZero() {
		l.waiting = now
	}
}

func (l *link) describe(cfg Config, now time.Time) Link {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := Link{Peer: l.peer, State: Up, Late: bits.OnesCount(l.late)}
	if !l.waiting.IsZero() {
		out.For = now.Sub(l.waiting)
	}
	if l.failure != nil {
		out.Error = l.failure.Error()
		out.HangsUp = errors.Is(l.failure, io.EOF) || errors.Is(l.failure, syscall.ECONNRESET)
	}
	switch down := out.For >= cfg.SessionTimeout; {
	case down && errors.Is(l.failure, syscall.ECONNREFUSED):
		out.State = Refused
	case down && errors.Is(l.failure, interbroker.ErrUnreachable):
		out.State = Unreachable
	case down:
		out.State = Unanswered
	case out.Late >= lossyLate:
		out.State = Lossy
	case !l.proven || l.failure != nil || out.For >= l.best.roundTrip()+cfg.interval():
		out.State = Waiting
	}
	return out
}
