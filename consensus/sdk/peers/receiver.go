package peers

import (
	"bufio"
	"fmt"
	"net"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/detector"
	"github.com/quorate/quorate/consensus/sdk/peers/endpoint"
)

// greet is the transport's endpoint.Greeter.
func (t *Transport) greet(conn *endpoint.Conn) (serve func(), err error) {
	h, err := t.protocol.readHello(conn)
	if err != nil {
		return nil, err
	}
	refusal := t.checkHello(h)
	if refusal == nil {
		refusal = conn.CheckReplica(h.from)
	}
	if err := t.protocol.writeAnswer(conn, t.self, refusal); err != nil {
		return nil, err
	}
	if h.kind == streamConn {
		return func() { t.serveStream(conn, h.from) }, refusal
	}
	return func() { t.serveMessages(conn, h) }, refusal
}

func (t *Transport) checkHello(h hello) error {
	switch {
	case h.cluster != t.cluster:
		return fmt.Errorf("replica %d belongs to cluster %q, this is cluster %q", h.from, h.cluster, t.cluster)
	case h.to != t.self:
		return fmt.Errorf("replica %d expects replica %d, but this is replica %d", h.from, h.to, t.self)
	case h.from == t.self || h.from == consensus.NoLeader:
		return fmt.Errorf("replica id %d is not a valid peer id", h.from)
	}
	return nil
}

// serveMessages owns a peer's message connection, which replaces any earlier one.
func (t *Transport) serveMessages(conn net.Conn, h hello) {
	defer conn.Close() // after the probe, so that the limit on connections also limits probes
	if stale := t.directory.arrive(h.from, visitor{replyAddress(h.address, conn.RemoteAddr().String()), conn}); stale != nil {
		_ = stale.Close() // its reader gets an error
	}
	if p := t.directory.peer(h.from); p != nil {
		select {
		case p.called <- struct{}{}:
		default:
		}
	}
	err := t.receive(conn, h.from)
	addresses := t.directory.depart(h.from, conn)
	if t.ctx.Err() != nil {
		return
	}
	t.log.Debug("peer connection ended", "peer", h.from, "error", err)
	// Every peer is probed, leader or not: a group may not have processed its new leader's first message yet.
	if detector.Gone(t.ctx, addresses...) && !t.directory.visiting(h.from) {
		t.log.Info("a peer's process is gone", "peer", h.from)
		t.broadcast(func(handler Handler) { handler.Gone(h.from) })
	}
}

// receive reads messages and delivers them until the connection ends.
func (t *Transport) receive(conn net.Conn, from uint64) error {
	r := bufio.NewReaderSize(conn, 32<<10)
	notices := notifier{protocol: t.protocol, conn: conn}
	for {
		group, body, err := readFrame(r)
		if err != nil {
			return err
		}
		if p := t.directory.peer(from); p != nil {
			p.lastSeen.Store(time.Now())
		}
		if err := t.link(group).deliver(from, body, &notices); err != nil {
			return fmt.Errorf("group %d: %w", group, err)
		}
	}
}

// deliver passes a message to the handler, unless the link is nil, idle or closed.
func (k *Link) deliver(from uint64, body []byte, notices *notifier) error {
	members := k.enter()
	if members == nil {
		return nil
	}
	defer k.calls.Done()
	if members.removed(from) {
		notices.removed(k.group, members.Index)
	}
	// A closing group must not take the other groups' connection with it.
	if err := k.handler.Receive(k.ctx, from, body); k.ctx.Err() == nil {
		return err
	}
	return nil
}
