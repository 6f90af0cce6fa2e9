package peers

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/consensus"
)

// Handler receives a group's messages and events. Its methods are called concurrently, on the transport's goroutines.
// Their contexts end when the link or the transport is closed.
type Handler interface {
	// Receive takes a message. The handler owns body, and may keep it or parts of it.
	//
	// While Receive blocks, no other message from this peer is read, in any group. It should therefore queue the message
	// and return, and block only to push back; see [Link.Reserve]. An error closes the peer's connection, which suits a
	// malformed message.
	Receive(ctx context.Context, from uint64, body []byte) error
	// ReceiveStream takes what a peer has passed to [Link.Stream], and its result is sent back. header is the JSON form of
	// the sender's header. content has no end marker, so the header must say how much to read.
	ReceiveStream(ctx context.Context, from uint64, header json.RawMessage, content io.Reader) error
	// Unreachable reports that queued messages to a peer may have been lost. It must not block.
	Unreachable(peer uint64)
	// Gone reports that a peer's connection has closed and its addresses refuse new ones, so its process has most likely
	// ended. A follower of that peer need not wait for its election timeout. It is only a hint: a firewall can cause it,
	// and a machine that loses power does not. It must not block.
	Gone(peer uint64)
}

// RemovalHandler is a Handler of a group whose members can change.
type RemovalHandler interface {
	Handler
	// Removed reports that a peer has answered a message by saying that its [Membership] with the given index lists this
	// replica as removed. It must not block.
	Removed(peer, index uint64)
}

// Membership is a group's committed configuration.
type Membership struct {
	// Members are the replicas to send to, and may include this one. It is empty for a joining replica.
	Members []consensus.Member
	// Removed lists former members. They are sent no more messages, and if they send one they are notified; see
	// [RemovalHandler].
	Removed []uint64
	// Index is the index of the configuration in the log. Only those notices use it.
	Index uint64
}

func (m Membership) has(replica uint64) bool {
	return slices.ContainsFunc(m.Members, func(o consensus.Member) bool { return o.ReplicaID == replica })
}

func (m Membership) removed(replica uint64) bool {
	return slices.Contains(m.Removed, replica) && !m.has(replica)
}

// Link is one group's access to the transport.
type Link struct {
	transport *Transport
	group     consensus.GroupID
	hints     []consensus.Member
	handler   Handler
	budgets   budgets
	lanes     atomic.Pointer[lanes]

	ctx    context.Context // cancelled by Close
	cancel context.CancelFunc
	calls  sync.WaitGroup // of the handler

	mu      sync.Mutex
	members *Membership // nil until SetMembers
	// outdated has, for each hint without a role, the first address that SetMembers gave for that replica.
	outdated map[uint64]string
	closed   bool
}

// Open returns the link of the group in spec. It is idle until the first call of SetMembers. The addresses in
// spec.Members are tried when those given to SetMembers fail, or if there are none. A member without a role is known to
// have moved: its address replaces the first that SetMembers gives, where another cluster may be running. Open returns
// consensus.ErrGroupExists if the group has a link, and consensus.ErrShuttingDown after Close.
func (t *Transport) Open(spec consensus.GroupSpec, handler Handler) (*Link, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return nil, consensus.ErrShuttingDown
	}
	if t.links[spec.ID] != nil {
		return nil, fmt.Errorf("%w: group %d is connected to its peers already", consensus.ErrGroupExists, spec.ID)
	}
	k := &Link{transport: t, group: spec.ID, hints: slices.Clone(spec.Members), handler: handler, outdated: map[uint64]string{}}
	k.ctx, k.cancel = context.WithCancel(t.ctx)
	t.links[spec.ID] = k
	return k, nil
}

// SetMembers sets the group's configuration. The first call also starts the calls of the handler. A replica that is no
// longer in any group is still sent what was queued for it.
func (k *Link) SetMembers(m Membership) {
	m.Members, m.Removed = slices.Clone(m.Members), slices.Clone(m.Removed)
	k.budgets.keep(m)
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.closed {
		k.redirectLocked(m.Members)
		k.members = &m
		k.transport.directory.setGroup(k.group, groupAddresses{m, k.hints})
	}
}

// redirectLocked replaces the addresses that the host knows to be outdated.
func (k *Link) redirectLocked(members []consensus.Member) {
	for i, m := range members {
		at := slices.IndexFunc(k.hints, func(h consensus.Member) bool { return h.ReplicaID == m.ReplicaID && h.Role == 0 && h.Address != "" })
		if at < 0 {
			continue
		}
		if first, ok := k.outdated[m.ReplicaID]; !ok || first == m.Address {
			k.outdated[m.ReplicaID], members[i].Address = m.Address, k.hints[at].Address
		}
	}
}

// Send queues a message for another replica and never blocks. It returns false if it dropped the message, because the
// peer's queue is full or its address is unknown. Later losses are reported to [Handler.Unreachable].
func (k *Link) Send(to uint64, m Message) bool {
	p := k.transport.directory.peer(to)
	if p == nil {
		return false
	}
	queued := p.queue.put(k.lane(p), m)
	if !queued {
		p.dropped.Add(1)
	}
	return queued
}

// Peer returns a replica's status with the fields that the transport knows: ReplicaID, QueueLength, Dropped and
// LastContact. They cover all groups.
func (k *Link) Peer(replica uint64) consensus.PeerStatus {
	if p := k.transport.directory.peer(replica); p != nil {
		return p.status()
	}
	return consensus.PeerStatus{ReplicaID: replica, LastContact: -1}
}

// Close cancels the contexts of the handler's running calls and waits for them, so the handler must not call it. Queued
// messages are still sent. The group can then be opened again. Close may be called more than once.
func (k *Link) Close() {
	k.mu.Lock()
	if !k.closed {
		k.closed = true
		k.transport.directory.forgetGroup(k.group)
	}
	k.mu.Unlock()
	k.cancel()
	k.calls.Wait()
	t := k.transport
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.links[k.group] == k {
		delete(t.links, k.group)
	}
}

// enter begins a call of the handler, which the caller ends with calls.Done. It returns nil instead of the members if
// the link is nil, idle or closed.
func (k *Link) enter() *Membership {
	if k == nil {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.closed || k.members == nil {
		return nil
	}
	k.calls.Add(1)
	return k.members
}

// notify calls f with the handler, unless the link is nil, idle or closed.
func (k *Link) notify(f func(Handler)) {
	if k.enter() != nil {
		defer k.calls.Done()
		f(k.handler)
	}
}
