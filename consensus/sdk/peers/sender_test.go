package peers

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/test/must"
)

func TestMessagesFromBeforeAReconnectionAreNotSent(t *testing.T) {
	t.Parallel()
	here, there := listen(t, 1), listen(t, 2)
	from, to := open(t, here, 1, Membership{}), open(t, there, 1, Membership{})
	s := sender{transport: here, peer: newPeer(2, []string{refusing, there.Address()}, 64)}
	defer s.disconnect()
	for range 50 {
		s.peer.queue.put(from.Link, Bytes("old"))
	}
	s.send(t.Context(), outgoing{link: from.Link, message: Bytes("old")})
	if got := s.peer.status(); got.Dropped != 50 || got.QueueLength != 0 || len(from.unreachable) == 0 {
		t.Errorf("after a failed dial: %+v and %d reports", got, len(from.unreachable))
	}
	s.send(t.Context(), outgoing{link: from.Link, message: Bytes("new")})
	to.expect(t, "new")
}

func TestFirstMessageAfterAPeerRestartArrives(t *testing.T) {
	t.Parallel()
	here := listen(t, 1)
	from := open(t, here, 1, Membership{})
	s := sender{transport: here, peer: newPeer(2, nil, 64)}
	defer s.disconnect()
	for range 2 {
		there := listen(t, 2)
		to := open(t, there, 1, Membership{})
		s.peer.addresses.Store(&[]string{there.Address()})
		s.send(t.Context(), outgoing{link: from.Link, message: Bytes("vote")})
		to.expect(t, "vote")
		there.Close()
		must.Eventually(t, "the sender to notice the closed connection", s.hungUp.Load)
	}
}

func TestSenderTriesEveryAddress(t *testing.T) {
	t.Parallel()
	here, there, other := listen(t, 1), listen(t, 2), listen(t, 3)
	outdated := membersOf(here)
	outdated.Members = append(outdated.Members, member(2, refusing))
	from, to := open(t, here, 1, outdated, member(2, other.Address())), open(t, there, 1, membersOf(here))
	to.Send(1, Bytes("announces the address"))
	from.expect(t, "announces the address")
	must.Eventually(t, "a message to arrive", func() bool {
		from.Send(2, Bytes("reply"))
		return to.Peer(1).LastContact >= 0
	})
}

func TestQuietGroupOvertakesABacklog(t *testing.T) {
	o, busy, quiet := newOutbox(64), new(Link), new(Link)
	for o.put(busy, Bytes("append")) {
	}
	if !o.put(quiet, Bytes("heartbeat")) {
		t.Fatal("the busy group left no room")
	}
	var order []*Link
	for next, ok := o.take(); ok; next, ok = o.take() {
		order = append(order, next.link)
	}
	if i := slices.Index(order, quiet); i != 1 || o.bytes != 0 || len(o.groups) != 0 {
		t.Errorf("the heartbeat is message %d; %d bytes and %d groups are left", i, o.bytes, len(o.groups))
	}
}

// spiller is a message whose content can be read again.
type spiller struct{ Bytes }

func (spiller) Spill() Message { return Bytes(nil) }

func TestOutboxLimitsItsBytes(t *testing.T) {
	o, group, big := newOutbox(2048), new(Link), make(Bytes, 1<<20)
	for range 1000 {
		if !o.put(group, spiller{big}) || o.bytes > outboxBytes {
			t.Fatalf("%d bytes in %d messages", o.bytes, o.count)
		}
	}
	if o.put(group, big) {
		t.Error("a full outbox took a large message that cannot be spilled")
	}
	if !o.put(group, Bytes("heartbeat")) || !o.put(new(Link), big) {
		t.Error("a full outbox refused a small message, or another group's first")
	}
}
