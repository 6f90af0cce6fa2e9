package server

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/quorate/quorate/core/sleep"
)

// Delays for a connection that has violated the protocol. They never apply to another connection, which may be that of
// another client even if it has the same address.
const (
	penaltyFirst = 50 * time.Millisecond
	penaltyMax   = 30 * time.Second
	penaltyClose = 2 * time.Second // before the close, after a large request that could not be decoded

	forgiveness   = 10 * time.Second // half-life of a violation
	maxViolations = 16
)

// violations counts the recent malformed requests of a connection. Only its reader uses it.
type violations struct {
	count int
	last  time.Time
}

// add records a violation and returns its delay, which doubles with the count.
func (v *violations) add(now time.Time) time.Duration {
	v.count = min(v.count>>max(0, now.Sub(v.last)/forgiveness)+1, maxViolations)
	delay := jitter(min(penaltyFirst<<(v.count-1), penaltyMax))
	v.last = now.Add(delay) // a muted connection earns no forgiveness
	return delay
}

// jitter returns between half and all of d, so that delayed clients do not return together.
func jitter(d time.Duration) time.Duration { return d/2 + rand.N(d/2) }

// violated mutes a client's connection after a malformed request. The response reports the delay.
func (c *conn) violated(x *exchange) {
	if c.kind != Client {
		return
	}
	x.penalty = c.violations.add(time.Now())
	c.server.metrics.penalties.WithLabelValues(c.listener.cfg.Name).Add(x.penalty.Seconds())
	c.mute.penalty.extend(x.penalty)
}

// delayClose slows down a client that would reconnect and repeat a request that was expensive to reject.
func (c *conn) delayClose(ctx context.Context, x *exchange) {
	if c.kind != Client || !x.large {
		return
	}
	delay := jitter(penaltyClose)
	c.server.metrics.penalties.WithLabelValues(c.listener.cfg.Name).Add(delay.Seconds())
	sleep.For(ctx, delay)
}
