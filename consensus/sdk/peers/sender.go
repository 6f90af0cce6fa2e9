package peers

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"
)

const (
	writeTimeout = 5 * time.Second // after this, a peer that does not read counts as unreachable
	minBackoff   = 20 * time.Millisecond
	maxBackoff   = time.Second
	maxFlush     = 1 << 20 // bytes gathered for one write
)

// sender is the goroutine that receives a peer's messages from its outbox, and writes them to its connection. It never
// retransmits, because a message that is sent late is worse than one that is lost.
type sender struct {
	transport *Transport
	peer      *peer
	rotation  rotation
	conn      net.Conn     // nil while disconnected
	hungUp    *atomic.Bool // set once the peer has closed conn
	backoff   time.Duration
	buf       []byte
}

func newSender(t *Transport, p *peer) *sender {
	return &sender{transport: t, peer: p, rotation: rotation{outbox: p.queue}, backoff: minBackoff}
}

// startPeer returns a new peer whose sender is running.
func (t *Transport) startPeer(id uint64, addresses []string) *peer {
	s := newSender(t, newPeer(id, addresses, t.queueLength))
	t.workers.Go(func() { s.run(t.ctx) })
	return s.peer
}

// run sends until ctx ends or the peer is retired. On retirement it flushes the queue if it is connected, so that a
// removed replica learns of its removal.
func (s *sender) run(ctx context.Context) {
	defer s.disconnect()
	defer s.discard(ctx) // the groups' lanes outlive the peer
	for {
		select {
		case m := <-s.peer.queue.messages:
			s.rotation.add(m)
			s.flush(ctx)
		case <-s.peer.retired:
			for s.conn != nil && s.sendNext(ctx) {
			}
			return
		case <-ctx.Done():
			return
		}
	}
}

// flush sends until no message waits.
func (s *sender) flush(ctx context.Context) {
	for s.sendNext(ctx) {
	}
}

// sendNext makes one write, and reports false if there was nothing to send or ctx has ended.
func (s *sender) sendNext(ctx context.Context) bool {
	if ctx.Err() != nil {
		return false
	}
	next, ok := s.rotation.take()
	if ok {
		s.send(ctx, next)
	}
	return ok
}

// drain drops the waiting messages, and reports whether there were any.
func (s *sender) drain() (dropped bool) {
	for _, ok := s.rotation.take(); ok; _, ok = s.rotation.take() {
		s.peer.dropped.Add(1)
		dropped = true
	}
	return dropped
}

// discard drops the waiting messages, and tells the groups if there were any.
func (s *sender) discard(ctx context.Context) {
	dropped := s.drain()
	if dropped && ctx.Err() == nil {
		s.transport.broadcast(s.reportLoss)
	}
}

func (s *sender) disconnect() {
	if s.conn != nil {
		_ = s.conn.Close() // unsent messages count as lost anyway
		s.conn = nil
	}
}

// send sends next and any other queued messages, connecting first if necessary.
func (s *sender) send(ctx context.Context, next outgoing) {
	// Followers do not talk to each other, so an election may be the first use of a connection since the peer restarted.
	// A write to it would succeed and lose the vote.
	if s.conn != nil && s.hungUp.Load() {
		s.disconnect()
	}
	if s.conn == nil && !s.connect(ctx) {
		return
	}
	s.gather(next)
	if err := s.write(); err != nil {
		s.disconnect()
		s.lost(ctx, err)
	}
	if cap(s.buf) > 4*maxFlush {
		s.buf = nil
	}
}

func (s *sender) connect(ctx context.Context) bool {
	t, began := s.transport, time.Now()
	conn, err := t.dial(ctx, s.peer, messageConn)
	if err != nil {
		s.lost(ctx, err)
		select {
		case <-time.After(s.backoff - time.Since(began)): // a dial that hung has waited already
		case <-s.peer.called:
		case <-ctx.Done():
		}
		s.backoff = min(2*s.backoff, maxBackoff)
		s.discard(ctx) // messages queued during the backoff are stale
		return false
	}
	hungUp := new(atomic.Bool)
	s.conn, s.hungUp, s.backoff = conn, hungUp, minBackoff
	t.workers.Go(func() {
		keep := context.AfterFunc(ctx, func() { _ = conn.Close() }) // interrupts a write to a frozen peer
		defer keep()
		if t.readNotices(conn, s.peer.id) {
			// The flag comes first, or a message could be written to the closed connection after the report.
			hungUp.Store(true)
			t.broadcast(s.reportLoss) // the peer may not have read the last writes
		}
	})
	t.log.Info("connected to peer", "peer", s.peer.id, "address", conn.RemoteAddr().String())
	return true
}

// gather encodes first and any other queued messages into buf.
func (s *sender) gather(first outgoing) {
	s.buf = s.buf[:0]
	for next, ok := first, true; ok; next, ok = s.rotation.take() {
		var err error
		if s.buf, err = appendFrame(s.buf, next.lane.link.group, next.message); err != nil {
			s.peer.dropped.Add(1)
			next.lane.link.notify(s.reportLoss)
			if !errors.Is(err, ErrObsolete) {
				s.transport.log.Error("encode message", "peer", s.peer.id, "group", next.lane.link.group, "error", err)
			}
		}
		if len(s.buf) >= maxFlush {
			return
		}
	}
}

func (s *sender) write() error {
	if err := s.conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	_, err := s.conn.Write(s.buf)
	return err
}

// lost drops the queued messages, which would be stale after a reconnection, and tells the groups.
func (s *sender) lost(ctx context.Context, err error) {
	if ctx.Err() != nil {
		return
	}
	s.transport.log.Debug("peer is unreachable", "peer", s.peer.id, "error", err)
	s.drain()
	s.transport.broadcast(s.reportLoss)
}

func (s *sender) reportLoss(h Handler) { h.Unreachable(s.peer.id) }
