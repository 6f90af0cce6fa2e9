package server

import (
	"context"
	"sync"
	"time"
)

// hangUpDelay lets a client read its last responses. Some discard a response that arrives together with the close.
const hangUpDelay = 250 * time.Millisecond

// HangUp cancels the context of the Answers on all open connections, and closes them shortly afterwards. That also frees
// a client whose request is blocked in Begin. It affects neither later connections nor delegated ones.
func (s *Server) HangUp() { s.hangUps.signal() }

// HangUp closes the request's connection shortly, so that its client turns to another broker. Any goroutine may call it.
func (r *Request) HangUp() {
	if r.conn != nil {
		r.conn.closeSoon()
	}
}

// hangUps passes Server.HangUp on to the connections. The zero value is ready for use.
type hangUps struct {
	mu     sync.Mutex
	next   context.Context // ends with the next signal; nil until it is needed
	cancel context.CancelFunc
}

// atNext calls f on its own goroutine at the next signal, unless stop is called first.
func (h *hangUps) atNext(f func()) (stop func() bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.next == nil {
		h.next, h.cancel = context.WithCancel(context.Background())
	}
	return context.AfterFunc(h.next, f)
}

func (h *hangUps) signal() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.next != nil {
		h.cancel()
		h.next = nil
	}
}

// untilHangUp returns a context that also ends with Server.HangUp. The caller must call release.
func (c *conn) untilHangUp(ctx context.Context) (_ context.Context, release func()) {
	ctx, cancel := context.WithCancel(ctx)
	if c.listener.cfg.Name == Delegated {
		return ctx, cancel
	}
	stop := c.server.hangUps.atNext(func() {
		cancel()
		c.closeSoon()
	})
	return ctx, func() {
		stop()
		cancel()
	}
}

func (c *conn) closeSoon() {
	if !c.closing.Swap(true) {
		time.AfterFunc(hangUpDelay, func() { closeSocket(c.socket) })
	}
}
