package simulation

import (
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/peers"
)

// maxSendsPerTurn stops an algorithm that sends in an endless loop.
const maxSendsPerTurn = 10_000

// transport is a process's end of the network. It implements replicaio.Link, and knows the peers that package peers would.
type transport struct {
	owner            *replica
	members, removed set
	visitors         set // the replicas that have connected to this one
	configIndex      uint64
	nextSnapshot     [maxID + 1]time.Duration

	sends int  // in this turn
	muted bool // for this turn
}

func (t *transport) SetMembers(m peers.Membership) {
	t.members, t.configIndex = 0, m.Index
	for _, one := range m.Members {
		t.members |= setOf(one.ReplicaID)
	}
	t.removed = setOf(m.Removed...) &^ t.members
}

func (t *transport) knows(peer uint64) bool {
	return peer != t.owner.id && (t.members | t.visitors&^t.removed).has(peer)
}

func (t *transport) Send(to uint64, m peers.Message) bool {
	t.sends++
	if t.sends > maxSendsPerTurn {
		panic("rule L9: the algorithm sends messages in an endless loop")
	}
	if !t.knows(to) {
		return false
	}
	w := t.owner.world
	data, err := m.AppendBinary(make([]byte, 0, m.Size()))
	if err != nil {
		w.fail(ruleDense, 0, "Replica %d sends a message that cannot be encoded: %v.", t.owner.id, err)
		return false
	}
	p := packet{from: t.owner.id, to: to, data: data}
	if t.muted {
		p.sent = w.trace.sent(w.now, p)
		w.trace.arrived(w.now, p, false)
	} else {
		w.network.send(p)
	}
	return true
}

func (*transport) Peer(id uint64) consensus.PeerStatus { return consensus.PeerStatus{ReplicaID: id} }

// sendSnapshot pauses between two snapshots for one peer, as the SDK does.
func (t *transport) sendSnapshot(to, term uint64) {
	w, mark := t.owner.world, t.owner.store.disk.mark
	if !t.knows(to) || mark.Index == 0 || w.now < t.nextSnapshot[to] {
		return
	}
	t.nextSnapshot[to] = w.now + w.electionTimeout()
	w.network.send(packet{kind: packetSnapshot, from: t.owner.id, to: to, mark: &mark, number: term})
	w.director.show(onSnapshot, to)
}

// accept notes a peer's message, and tells a former member that it was removed.
func (t *transport) accept(from uint64) {
	t.visitors |= setOf(from)
	if t.removed.has(from) {
		t.owner.world.network.send(packet{kind: packetRemoved, from: t.owner.id, to: from, number: t.configIndex})
	}
}
