package interbroker

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"time"
)

// maxSilence is how long a connection may owe a response while its broker cannot be dialled. Silence alone proves
// nothing, because some requests wait for minutes.
const maxSilence = 3 * time.Second

// dropSilent ends the silent connections to a broker that a dial has just failed to reach. Package tcpwatch does not
// see those that a proxy keeps alive.
func (p *Pool) dropSilent(broker int32) {
	for _, l := range p.lanesTo(broker) {
		l.mu.Lock()
		c := l.conn
		l.mu.Unlock()
		if c != nil && c.silentFor(maxSilence) {
			c.close(errors.New("the broker is not responding, and a new connection has timed out"))
		}
	}
}

// lanesTo returns the lanes to a broker, by name.
func (p *Pool) lanesTo(broker int32) (lanes []*lane) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, l := range p.lanes {
		if key.broker == broker {
			lanes = append(lanes, l)
		}
	}
	slices.SortFunc(lanes, func(a, b *lane) int { return cmp.Compare(a.name, b.name) })
	return lanes
}

// silentFor reports whether a request has waited for d, during which not a byte has arrived.
func (c *conn) silentFor(d time.Duration) bool {
	if time.Since(c.lastByte.Load()) < d {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range c.pending {
		if time.Since(k.sentAt) >= d {
			return true
		}
	}
	return false
}

// arrivals reads a connection's socket, and notes the time.
type arrivals struct{ conn *conn }

func (a arrivals) Read(p []byte) (int, error) {
	n, err := a.conn.socket.Read(p)
	a.conn.lastByte.Store(time.Now())
	return n, err
}

func timedOut(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout()
}
