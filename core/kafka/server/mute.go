package server

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol"
)

const (
	// maxMute bounds how long one response can mute its connection.
	maxMute = 30 * time.Second
	// liftInterval is how often a waiting reader checks whether its throttle was lifted.
	liftInterval = 100 * time.Millisecond
)

// mute tracks when a connection may be read again. It is safe for concurrent use.
type mute struct {
	throttle, penalty deadline
	// lifted ends the throttle early, but never the penalty.
	lifted atomic.Pointer[func() bool]
}

func (m *mute) left() time.Duration { return max(m.throttle.left(), m.penalty.left()) }

func (m *mute) liftIfDue() {
	if lifted := m.lifted.Load(); lifted != nil && (*lifted)() && m.lifted.CompareAndSwap(lifted, nil) {
		m.throttle.end.Clear()
	}
}

// deadline is the end of a wait.
type deadline struct{ end monotonic.Instant }

// extend makes the wait last at least d from now.
func (t *deadline) extend(d time.Duration) {
	until := time.Now().Add(d)
	for {
		was := t.end.Load()
		if !was.Before(until) || t.end.CompareAndSwap(was, until) {
			return
		}
	}
}

func (t *deadline) left() time.Duration {
	until := t.end.Load()
	if until.IsZero() {
		return 0
	}
	return max(0, time.Until(until))
}

// throttle stops reading a client's requests for d, whether or not the client honours
// throttle_time_ms (KIP-219). Requests that were already read are answered.
func (c *conn) throttle(api string, d time.Duration) {
	if d <= 0 || c.kind != Client {
		return
	}
	d = min(d, maxMute)
	if extra := d - c.mute.left(); extra > 0 { // overlapping delays count once
		c.server.metrics.throttled.WithLabelValues(api).Add(extra.Seconds())
	}
	c.mute.throttle.extend(d)
}

// reportPenalty raises a response's throttle_time_ms to its connection's penalty.
func reportPenalty(resp protocol.Response, penalty time.Duration) {
	if r, ok := resp.(kmsg.SetThrottleResponse); ok && penalty > throttleOf(resp) {
		r.SetThrottle(int32(penalty.Milliseconds()))
	}
}

// throttleOf returns a response's throttle_time_ms.
func throttleOf(resp protocol.Response) time.Duration {
	r, ok := resp.(kmsg.ThrottleResponse)
	if !ok {
		return 0
	}
	millis, _ := r.Throttle()
	return time.Duration(millis) * time.Millisecond
}

// awaitUnmuted waits until requests may be read, then renews the deadline of the request that has
// begun to arrive.
func (c *conn) awaitUnmuted(ctx context.Context) error {
	muted := false
	for d := c.mute.left(); d > 0; d = c.mute.left() {
		muted = true
		if !sleep.For(ctx, min(d, liftInterval)) {
			return ctx.Err()
		}
		c.mute.liftIfDue()
	}
	if !muted {
		return nil
	}
	return c.setReadDeadline(ctx, time.Now().Add(c.server.cfg.ReadTimeout))
}
