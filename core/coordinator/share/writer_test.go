package share

import (
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

// holder returns a member that holds offset 0 of four.
func (b *broker) holder() *member {
	b.produce(0, 4)
	m := b.member("holder")
	b.want("the first record", m.fetch(exactly(1)), "0:[{0 0 1}]")
	return m
}

func TestAnswersWaitForTheCoordinator(t *testing.T) {
	withBroker(t, func(b *broker) {
		m := b.holder()
		b.store.behave(behavior{delay: 2 * time.Second})
		accepting := m.begin(acking(0, 0, accept), exactly(0))
		first, second := b.member("first").begin(exactly(1)), b.member("second").begin()
		b.want("the acknowledgement", <-accepting, "after 2s")
		b.want("a delivery", <-first, "0:[{1 1 1}] after 4s")
		b.want("another", <-second, "0:[{2 3 1}] after 4s")
		b.want("calls", b.store.callCount(), 2)
		b.store.behave(behavior{})
		b.want("locks begin with the answer", m.fetch(waiting(time.Minute)), "0:[{1 3 2}] after 30s")
	})
}

func TestALockDoesNotExpireBeforeItsDelivery(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.configure(func(s *Settings) { s.LockDuration = time.Second })
		m := b.holder() // the expiry of its lock checks all others
		b.store.behave(behavior{delay: 5 * time.Second})
		b.want("a slow save", m.fetch(), "0:[{1 3 1}] after 5s")
	})
}

func TestLocksSurviveAMovingCoordinator(t *testing.T) {
	withBroker(t, func(b *broker) {
		m := b.holder()
		b.store.behave(behavior{err: errMoving})
		pending := m.begin(exactly(1))
		time.Sleep(time.Second)
		b.want("attempts, with pauses that double up to 200 ms", b.metric("progress_failures_total"), 10)
		b.store.behave(behavior{})
		b.want("the delivery", <-pending, "0:[{1 1 1}] after 1.115s")
		b.want("both locks", m.acknowledge(acking(0, 1, accept)), "")
	})
}

func TestAFailedCallIsRepeated(t *testing.T) {
	for name, c := range map[string]struct {
		how  behavior
		wait string
	}{
		"refused":    {behavior{err: errMoving}, "5ms"},
		"unanswered": {behavior{delay: time.Hour}, "6.005s"},
		"incomplete": {behavior{edit: func(r *statestore.Response) { *r = statestore.Response{} }}, "5ms"},
	} {
		withBroker(t, func(b *broker) {
			b.produce(0, 2)
			m := b.member("m")
			for offset, call := range []string{" load", " save"} {
				b.store.behave(c.how)
				pending := m.begin(exactly(1), waiting(time.Minute))
				b.store.behave(behavior{})
				b.want(name+call, <-pending, fmt.Sprintf("0:[{%d %[1]d 1}] after %s", offset, c.wait))
			}
		})
	}
}

func TestAnUnsavedDeliveryIsNoAttempt(t *testing.T) {
	withBroker(t, func(b *broker) {
		m := b.holder()
		b.store.behave(behavior{err: errMoving})
		b.want("without a coordinator", m.fetch(acking(0, 0, accept)), "0:ack:COORDINATOR_NOT_AVAILABLE after 15s")
		b.store.behave(behavior{})
		time.Sleep(maxBackoff)
		b.want("stored", b.store.state(), "{1 [] 0}")
		b.want("with one", m.fetch(), "0:[{1 3 1}]")
	})
}

func TestTheWriterGivesUp(t *testing.T) {
	withBroker(t, func(b *broker) {
		m := b.holder()
		b.store.behave(behavior{err: errMoving})
		m.acknowledge(acking(0, 0, accept))
		time.Sleep(giveUpAfter - saveWait)
		b.want("queues at the limit", b.metric("partitions"), 1)
		time.Sleep(2 * maxBackoff)
		b.want("queues after it", b.metric("partitions"), 0)
		b.store.behave(behavior{})
		b.want("the unconfirmed record returns", m.fetch(), "0:[{0 0 2} {1 3 1}]")
	})
}

func TestAFencedLeaderDeliversNothing(t *testing.T) {
	withBroker(t, func(b *broker) {
		m := b.holder()
		b.store.replace(statestore.State{Start: 3})
		b.want("records that were accepted elsewhere", m.fetch(acking(0, 0, accept)), "0:ack:NOT_LEADER_OR_FOLLOWER")
		b.store.behave(behavior{edit: func(r *statestore.Response) { r.Loads[0] = statestore.Loaded{Error: protocol.FencedLeaderEpoch} }})
		b.want("a refused load", m.fetch(), "after 1s")
		b.want("its attempts", b.store.callCount(), 1)
		b.store.behave(behavior{})
		b.want("after a load", m.fetch(), "0:[{3 3 1}]")
	})
}

// A coordinator whose metadata lags lets a deposed leader load and save what its successor has stored.
func TestADeposedLeaderDoesNotUndoAcceptances(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.produce(0, 2)
		b.store.replace(statestore.State{Start: 4, Epoch: 1})
		m := b.member("m")
		m.fetch()
		b.want("on the deposed leader", b.member("other").fetch(), "after 1s")
		b.elect(1)
		b.produce(0, 2, 1)
		b.want("on its successor", m.fetch(), "0:[{4 4 1}]")
	})
}

func TestADeletedGroupEndsTheRetries(t *testing.T) {
	withBroker(t, func(b *broker) {
		m := b.holder()
		b.store.behave(behavior{err: protocol.Errorf(protocol.GroupIDNotFound, "deleted")})
		b.want("accept", m.acknowledge(acking(0, 0, accept)), "0:ack:NOT_LEADER_OR_FOLLOWER")
	})
}

func TestANewEpochEndsTheRetries(t *testing.T) {
	withBroker(t, func(b *broker) {
		m := b.holder()
		b.store.behave(behavior{err: errMoving})
		pending := m.begin(acking(0, 0, accept))
		b.elect(1)
		b.want("accept", <-pending, "0:ack:NOT_LEADER_OR_FOLLOWER after 5ms")
	})
}

func TestAStoppedManagerConfirmsNothing(t *testing.T) {
	withBroker(t, func(b *broker) {
		m := b.holder()
		b.store.behave(behavior{delay: time.Second})
		pending := m.begin(acking(0, 0, accept))
		b.stop()
		b.want("accept", <-pending, "0:ack:COORDINATOR_NOT_AVAILABLE after 15s")
		b.want("calls", b.store.callCount(), 1)
	})
}

func TestCallsAreBounded(t *testing.T) {
	for _, c := range []struct {
		queues, ranges int
		want           string
	}{
		{callPartitions + 1, 0, "[1000 1000 1 1]"},
		{3, callRanges / 2, "[3 2 0 1]"},
	} {
		g := newGroup(nil, "g")
		for p := range int32(c.queues) {
			q := newQueue(g, key(p), nil, 0)
			for i := range int64(c.ranges) {
				q.window.runs = append(q.window.runs, run{i, i, status{deliveries: int16(1 + i%2)}})
			}
			g.unsaved[q], g.unloaded[q] = struct{}{}, struct{}{}
		}
		first, second := g.nextCall(t.Context()), g.nextCall(t.Context())
		if got := fmt.Sprint([]int{len(first.Loads), len(first.Saves), len(second.Loads), len(second.Saves)}); got != c.want {
			t.Errorf("%+v: two calls have the loads and saves %s", c, got)
		}
	}
}
