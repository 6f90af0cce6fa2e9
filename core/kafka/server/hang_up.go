package server

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
)

// hangUpDelay lets a client read its last responses. Some discard a response that arrives together with the close.
const hangUpDelay = 250 * time.Millisecond

// Indefinitely is the Request.MayWait of a request whose Answer is never overdue.
const Indefinitely time.Duration = math.MaxInt64

// HangUp cancels the context of the Answers on all open connections, and closes them shortly afterwards. It affects
// neither later connections nor delegated ones.
func (s *Server) HangUp() {
	for _, l := range s.lines.all() {
		if l.conn.listener.cfg.Name != Delegated {
			l.hangUp()
		}
	}
}

// HangUpOverdue is like HangUp, but only for the connections, delegated or not, on which a request has spent more than
// patience in Begin, or in its Answer beyond Request.MayWait. It frees the client even if the handler never returns.
func (s *Server) HangUpOverdue(patience time.Duration) {
	limit := time.Now().Add(-patience)
	for _, l := range s.lines.all() {
		if l.conn.beginning.dueBefore(limit) || l.conn.answering.dueBefore(limit) {
			l.hangUp()
		}
	}
}

// HangUp closes the request's connection shortly, so that its client turns to another broker. Any goroutine may call it.
func (r *Request) HangUp() {
	if r.conn != nil {
		r.conn.closeSoon()
	}
}

// A dueTime is when a call of the handler should have returned. The zero value is never due. It is safe for concurrent use.
type dueTime struct{ at monotonic.Instant }

func (d *dueTime) set(began time.Time, mayWait time.Duration) {
	if mayWait != Indefinitely {
		d.at.Store(began.Add(mayWait))
	}
}

func (d *dueTime) clear() { d.at.Store(time.Time{}) }

func (d *dueTime) isSet() bool { return !d.at.Load().IsZero() }

func (d *dueTime) dueBefore(limit time.Time) bool {
	due := d.at.Load()
	return !due.IsZero() && due.Before(limit)
}

// A line is a connection that serves requests, and the means to cancel its Answers.
type line struct {
	conn   *conn
	cancel context.CancelFunc
}

func (l line) hangUp() {
	l.cancel()
	l.conn.closeSoon()
}

// lines holds a server's lines by Session.ID. The zero value is ready for use.
type lines struct {
	mu   sync.Mutex
	open map[uint64]line
}

// add returns a context that also ends when the server hangs up on c. The caller must call release.
func (ls *lines) add(ctx context.Context, c *conn) (_ context.Context, release func()) {
	ctx, cancel := context.WithCancel(ctx)
	id := c.session.ID
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.open == nil {
		ls.open = map[uint64]line{}
	}
	ls.open[id] = line{c, cancel}
	return ctx, func() {
		cancel()
		ls.mu.Lock()
		defer ls.mu.Unlock()
		delete(ls.open, id)
	}
}

func (ls *lines) all() []line {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	return slices.Collect(maps.Values(ls.open))
}

func (c *conn) closeSoon() {
	if !c.closing.Swap(true) {
		time.AfterFunc(hangUpDelay, func() { closeSocket(c.socket) })
	}
}
