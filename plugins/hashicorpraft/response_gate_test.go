package hashicorpraft

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/consensus"
)

// With the race detector, this test finds the library's unlocked reads of a peer that moves.
func TestMoveDuringReplication(t *testing.T) {
	t.Parallel()
	c := bootstrap(t, 1)
	learner := c.start(2, 2).open(consensus.OpenJoin).member
	learner.Role = consensus.LearnerMember
	c.change(consensus.AddLearner, learner, hasMember(learner))
	moved := learner
	moved.Address = strings.Replace(learner.Address, "127.0.0.1", "localhost", 1)
	stop := c.load(8)
	for range 100 {
		c.change(consensus.SetAddress, moved, hasMember(moved))
		c.change(consensus.SetAddress, learner, hasMember(learner))
	}
	c.more(10)
	stop()
	c.check()
}

func TestGateSeparatesAChangeFromResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, h := newResponseGate(), handler{peer: "2", pipelined: true}
		events, finish := make(chan string, 2), make(chan struct{})
		want := func(event string) {
			t.Helper()
			synctest.Wait()
			got := ""
			for len(events) > 0 {
				got += <-events
			}
			if got != event {
				t.Errorf("got event %q, want %q", got, event)
			}
		}
		g.pass(h)
		go g.hold(t.Context(), h.peer, func() { events <- "change"; <-finish })
		want("")
		g.pass(handler{peer: "3"}) // other peers are unaffected
		g.idle(h)
		go func() { g.pass(h); events <- "response" }()
		want("change")
		close(finish)
		want("response")

		// h stays busy, as if it had exited.
		ctx, cancel := context.WithCancel(t.Context())
		go g.hold(ctx, h.peer, func() { g.pass(h); events <- "change" })
		want("")
		cancel()
		want("change")
	})
}
