package etcdraft

import (
	"net"
	"slices"

	"github.com/quorate/quorate/consensus"
)

// addressBook holds up to three addresses per replica, which the sender tries in turn:
// one from the group's configuration, one from the host, and one from the replica's own
// hello. A joining replica, or one that was down while its leader was added, has only the
// last.
type addressBook struct {
	groups   map[uint64]groupAddresses
	visitors map[uint64]visitor
}

// groupAddresses holds the addresses known to one group.
type groupAddresses struct {
	members, hints []consensus.Member
	removed        []uint64
}

// visitor is a replica that has connected and named its address.
type visitor struct {
	address string
	conn    net.Conn
}

func newAddressBook() addressBook {
	return addressBook{groups: make(map[uint64]groupAddresses), visitors: make(map[uint64]visitor)}
}

// candidates returns the addresses of every replica to send to.
func (b *addressBook) candidates(self uint64) map[uint64][]string {
	found := make(map[uint64][]string)
	add := func(id uint64, address string) {
		if id != self && address != "" && !slices.Contains(found[id], address) {
			found[id] = append(found[id], address)
		}
	}
	for _, g := range b.groups {
		for _, m := range g.members {
			add(m.ReplicaID, m.Address)
		}
	}
	for _, g := range b.groups {
		for _, m := range g.hints {
			if len(g.members) == 0 || slices.ContainsFunc(g.members, func(o consensus.Member) bool { return o.ReplicaID == m.ReplicaID }) {
				add(m.ReplicaID, m.Address)
			}
		}
	}
	for id, v := range b.visitors {
		if !b.removed(id) {
			add(id, v.address)
		}
	}
	return found
}

// removed reports whether a group has removed the replica and no other group contains it.
// Such a replica is sent no more messages.
func (b *addressBook) removed(id uint64) bool {
	removed := false
	for _, g := range b.groups {
		if slices.ContainsFunc(g.members, func(m consensus.Member) bool { return m.ReplicaID == id }) {
			return false
		}
		removed = removed || slices.Contains(g.removed, id)
	}
	return removed
}

// setGroup records a group's configuration and the host's address hints. Senders that are
// no longer needed stop after flushing their queues.
func (t *transport) setGroup(group uint64, c config, hints []consensus.Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.book.groups[group] = groupAddresses{members: c.Members, hints: hints, removed: c.Removed}
	t.updatePeers()
}

func (t *transport) forgetGroup(group uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.book.groups, group)
	t.updatePeers()
}

// addVisitor records the address from a replica's hello. A missing host is taken from the
// connection.
func (t *transport) addVisitor(id uint64, address string, conn net.Conn) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || port == "" || port == "0" {
		return
	}
	if ip := net.ParseIP(host); host == "" || (ip != nil && ip.IsUnspecified()) {
		remote, _, err := net.SplitHostPort(conn.RemoteAddr().String())
		if err != nil {
			return
		}
		address = net.JoinHostPort(remote, port)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.book.visitors[id] = visitor{address, conn}
	t.updatePeers()
}

// removeVisitor undoes addVisitor when the connection closes.
func (t *transport) removeVisitor(id uint64, conn net.Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.book.visitors[id].conn == conn {
		delete(t.book.visitors, id)
		t.updatePeers()
	}
}

// updatePeers starts and stops senders to match the address book. The caller holds mu.
func (t *transport) updatePeers() {
	if t.ctx.Err() != nil {
		return
	}
	old, next := *t.peers.Load(), make(map[uint64]*peer)
	for id, addresses := range t.book.candidates(t.self) {
		p := old[id]
		if p == nil {
			p = newPeer(id, t)
			p.addresses.Store(&addresses)
			t.workers.Go(func() { p.run(t.ctx) })
		}
		p.addresses.Store(&addresses)
		next[id] = p
	}
	for id, p := range old {
		if next[id] == nil {
			close(p.retired)
		}
	}
	t.peers.Store(&next)
}
