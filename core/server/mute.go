package server

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// maxMute bounds what an answer can make its connection wait.
const maxMute = 30 * time.Second

// throttle stops reading a client's requests for d, whether or not the client honours
// throttle_time_ms (KIP-219). Requests that were already read are answered.
func (c *conn) throttle(api string, d time.Duration) {
	if d <= 0 || c.kind != Client {
		return
	}
	d = min(d, maxMute)
	if extra := d - max(0, c.muted()); extra > 0 { // overlapping delays count once
		c.server.metrics.throttled.WithLabelValues(api).Add(extra.Seconds())
	}
	c.muteFor(d)
}

// muteFor lets nothing be read for a time.
func (c *conn) muteFor(d time.Duration) {
	until := time.Now().Add(d).UnixNano()
	for {
		was := c.mutedUntil.Load()
		if was >= until || c.mutedUntil.CompareAndSwap(was, until) {
			return
		}
	}
}

// punish lets nothing be read from a client's connection for as long as its address has
// earned, and returns how long that is.
func (c *conn) punish(most time.Duration) time.Duration {
	if c.kind != Client {
		return 0
	}
	d := c.server.addresses.penalty(c.remote.Addr(), time.Now(), most)
	if d > 0 {
		c.server.metrics.penalties.WithLabelValues(c.listener.cfg.Name).Add(d.Seconds())
		c.muteFor(d)
	}
	return d
}

// violated makes the connection wait whose request was broken. Its answer will say so.
func (c *conn) violated(x *exchange) {
	if c.kind != Client {
		return
	}
	c.server.addresses.violated(c.remote.Addr(), time.Now())
	x.penalty = c.punish(penaltyMost)
}

// tellPenalty raises throttle_time_ms of an answer to what its connection waits.
func tellPenalty(resp protocol.Response, penalty time.Duration) {
	if r, ok := resp.(kmsg.SetThrottleResponse); ok && penalty > throttleOf(resp) {
		r.SetThrottle(int32(penalty.Milliseconds()))
	}
}

// throttleOf is throttle_time_ms of an answer.
func throttleOf(resp protocol.Response) time.Duration {
	r, ok := resp.(kmsg.ThrottleResponse)
	if !ok {
		return 0
	}
	millis, _ := r.Throttle()
	return time.Duration(millis) * time.Millisecond
}

// awaitUnmuted waits until requests may be read, and gives the one that has begun
// to arrive its time.
func (c *conn) awaitUnmuted(ctx context.Context) error {
	muted := false
	for d := c.muted(); d > 0; d = c.muted() {
		muted = true
		t := time.NewTimer(d)
		select {
		case <-t.C:
		case <-ctx.Done():
			t.Stop()
			return ctx.Err()
		}
	}
	if !muted {
		return nil
	}
	return c.setReadDeadline(ctx, time.Now().Add(c.server.cfg.ReadTimeout))
}

// muted is for how long nothing may be read.
func (c *conn) muted() time.Duration {
	until := c.mutedUntil.Load()
	if until == 0 {
		return 0
	}
	return time.Until(time.Unix(0, until))
}
