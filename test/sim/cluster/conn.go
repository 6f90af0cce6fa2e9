package cluster

import (
	"bytes"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/test/sim/shim"
)

// packet is data in transit. An empty packet ends the stream.
type packet struct {
	arrives time.Time
	data    []byte
}

// conn is one end of a connection. It has one reader at a time, and writes never block.
type conn struct {
	owner *sockets
	port  int
	peer  *conn

	mu       *sync.Mutex // shared with the network
	inbox    []packet
	deadline time.Time // read deadline
	err      error     // set once the connection is closed
	reading  bool
	wake     *time.Timer // what a blocked reader waits for
}

func newConn(owner *sockets, port int) *conn {
	c := &conn{owner: owner, port: port, mu: &owner.net.mu, wake: time.NewTimer(time.Hour)}
	owner.net.conns = append(owner.net.conns, c)
	return c
}

func (c *conn) Read(p []byte) (int, error) {
	defer shim.Yield()
	c.mu.Lock()
	defer c.mu.Unlock()
	for wait := c.nextEvent(); wait > 0; wait = c.nextEvent() {
		c.wake.Reset(wait)
		c.reading = true
		c.mu.Unlock()
		<-c.wake.C
		c.mu.Lock()
		c.reading = false
	}
	switch {
	case c.err != nil:
		return 0, c.err
	case !c.deadline.IsZero() && time.Until(c.deadline) <= 0:
		return 0, os.ErrDeadlineExceeded
	case len(c.inbox[0].data) == 0:
		return 0, io.EOF
	}
	n := copy(p, c.inbox[0].data)
	if c.inbox[0].data = c.inbox[0].data[n:]; len(c.inbox[0].data) == 0 {
		c.inbox = slices.Delete(c.inbox, 0, 1)
	}
	return n, nil
}

// nextEvent returns how long it is until Read has something to return.
func (c *conn) nextEvent() time.Duration {
	if c.err != nil {
		return 0
	}
	wait := time.Hour
	if len(c.inbox) > 0 {
		wait = time.Until(c.inbox[0].arrives)
	}
	if !c.deadline.IsZero() {
		wait = min(wait, time.Until(c.deadline))
	}
	return wait
}

func (c *conn) reschedule() {
	if c.reading {
		c.wake.Reset(c.nextEvent())
	}
}

func (c *conn) Write(p []byte) (int, error) {
	shim.Yield()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil || len(p) == 0 {
		return 0, c.err
	}
	c.send(bytes.Clone(p))
	return len(p), nil
}

func (c *conn) send(data []byte) {
	delay := c.owner.net.delay(c.owner.host, c.peer.owner.host, c.peer.port, len(data))
	c.peer.inbox = append(c.peer.inbox, packet{time.Now().Add(delay), data})
	c.peer.reschedule()
}

func (c *conn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shut(net.ErrClosed)
	return nil
}

func (c *conn) shut(err error) {
	if c.err == nil {
		c.err = err
		c.owner.net.conns = slices.DeleteFunc(c.owner.net.conns, func(open *conn) bool { return open == c })
		c.send(nil)
		c.reschedule()
	}
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.deadline = t
	c.reschedule()
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return address(c.owner.host, c.port) }
func (c *conn) RemoteAddr() net.Addr             { return c.peer.LocalAddr() }
