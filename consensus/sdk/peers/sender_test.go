package peers

import (
	"testing"
	"time"

	"github.com/quorate/quorate/test/must"
)

func TestMessagesFromBeforeAReconnectionAreNotSent(t *testing.T) {
	t.Parallel()
	here, there := listen(t, 1), listen(t, 2)
	from, to := open(t, here, 1, Membership{}), open(t, there, 1, Membership{})
	s := newSender(here, newPeer(2, []string{refusing, there.Address()}, 64))
	defer s.disconnect()
	for range 50 {
		s.peer.queue.put(from.lane(s.peer), Bytes("old"))
	}
	s.send(t.Context(), outgoing{lane: from.lane(s.peer), message: Bytes("old")})
	if got := s.peer.status(); got.Dropped != 50 || got.QueueLength != 0 || len(from.unreachable) == 0 {
		t.Errorf("after a failed dial: %+v and %d reports", got, len(from.unreachable))
	}
	s.send(t.Context(), outgoing{lane: from.lane(s.peer), message: Bytes("new")})
	to.expect(t, "new")
}

func TestFirstMessageAfterAPeerRestartArrives(t *testing.T) {
	t.Parallel()
	here := listen(t, 1)
	from := open(t, here, 1, Membership{})
	s := newSender(here, newPeer(2, nil, 64))
	defer s.disconnect()
	for range 2 {
		there := listen(t, 2)
		to := open(t, there, 1, Membership{})
		s.peer.addresses.Store(&[]string{there.Address()})
		s.send(t.Context(), outgoing{lane: from.lane(s.peer), message: Bytes("vote")})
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

// An algorithm may resend only when it is told of a loss, so no report may wait for a further message.
func TestEveryLossIsReported(t *testing.T) {
	t.Parallel()
	setUp := func(t *testing.T, address string) (*sender, *recorder) {
		here := listen(t, 1)
		s := newSender(here, newPeer(2, []string{address}, 64))
		t.Cleanup(s.disconnect)
		return s, open(t, here, 1, Membership{})
	}
	t.Run("queued during the pause after a failed dial", func(t *testing.T) {
		s, from := setUp(t, refusing)
		s.backoff = time.Hour
		go s.connect(t.Context())
		next(t, "the report of the dial", from.unreachable)
		s.peer.queue.put(from.lane(s.peer), Bytes("vote"))
		s.peer.called <- struct{}{}
		next(t, "the report of the message", from.unreachable)
	})
	t.Run("written to a connection that the peer closes", func(t *testing.T) {
		there := listen(t, 2)
		s, from := setUp(t, there.Address())
		s.send(t.Context(), outgoing{lane: from.lane(s.peer), message: Bytes("vote")})
		there.Close()
		next(t, "the report", from.unreachable)
	})
	t.Run("queued for a peer that is retired", func(t *testing.T) {
		s, from := setUp(t, refusing)
		s.rotation.add(outgoing{lane: from.lane(s.peer), message: Bytes("removal")})
		close(s.peer.retired)
		s.run(t.Context())
		next(t, "the report", from.unreachable)
	})
}
