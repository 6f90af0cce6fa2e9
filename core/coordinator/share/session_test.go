package share

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

func TestSessionEpochs(t *testing.T) {
	withBroker(t, func(b *broker) {
		m := b.member("m")
		b.want("without a session", m.fetch(inEpoch(1)), "SHARE_SESSION_NOT_FOUND")
		b.want("acknowledge without a session", m.acknowledge(), "SHARE_SESSION_NOT_FOUND")
		b.want("open with ShareAcknowledge", m.acknowledge(inEpoch(0)), "INVALID_SHARE_SESSION_EPOCH")
		b.want("a negative epoch", m.acknowledge(inEpoch(-2)), "INVALID_SHARE_SESSION_EPOCH")
		b.want("open and acknowledge", m.fetch(inEpoch(0), acking(0, 0, accept)), "INVALID_REQUEST")
		b.want("open", m.fetch(inEpoch(0)), "after 1s")
		b.want("a skipped epoch", m.fetch(inEpoch(2)), "INVALID_SHARE_SESSION_EPOCH")
		b.want("the next epoch", m.acknowledge(inEpoch(1)), "")
		b.want("a repeated epoch", m.fetch(inEpoch(1)), "INVALID_SHARE_SESSION_EPOCH")
		b.shares.sessions[sessionKey{"workers", "m"}].epoch = math.MaxInt32
		b.want("the highest epoch", m.acknowledge(inEpoch(math.MaxInt32)), "")
		b.want("the one after it", m.acknowledge(inEpoch(1)), "")
		b.produce(0, 1)
		b.want("close", m.fetch(inEpoch(closeEpoch)), "")
		b.want("afterwards", m.fetch(inEpoch(2)), "SHARE_SESSION_NOT_FOUND")
	})
}

func TestLengthsOfIDs(t *testing.T) {
	for _, c := range []struct {
		group, member int
		valid         bool
	}{
		{maxGroupID, maxMemberID, true}, {maxGroupID + 1, 1, false}, {1, maxMemberID + 1, false}, {0, 1, false}, {1, 0, false},
	} {
		r := Request{Group: strings.Repeat("g", c.group), Member: strings.Repeat("m", c.member)}
		if err := r.check(); (err == nil) != c.valid {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestSessionLimit(t *testing.T) {
	withBroker(t, func(b *broker) {
		first := b.member("a")
		for _, m := range []*member{first, b.member("b"), b.member("c")} {
			b.want("within the limit", m.fetch(), "after 1s")
		}
		b.want("beyond it", b.member("d").fetch(), "SHARE_SESSION_LIMIT_REACHED after 1s")
		first.hangUp()
		b.want("after one has ended", b.member("d").fetch(), "after 1s")
		b.want("sessions", b.metric("sessions"), 3)
	})
}

func TestPartitionLimit(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.must(b.shares.reserve(maxEntries - 1))
		m := b.member("m")
		b.want("the last partition, listed twice", m.fetch(adding(0)), "after 1s")
		b.want("listed again", m.fetch(), "after 1s")
		b.want("one more", m.fetch(adding(1)), "SHARE_SESSION_LIMIT_REACHED after 1s")
		b.want("that session", m.fetch(), "SHARE_SESSION_NOT_FOUND")
		b.want("a new one", m.fetch(inEpoch(0)), "after 1s")
	})
}

func TestClosingReleasesLocks(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.produce(0, 4)
		m, other := b.member("m"), b.member("other")
		m.fetch(exactly(3))
		other.fetch()
		pending := other.begin()
		b.want("close", m.acknowledge(inEpoch(closeEpoch), acking(0, 0, accept)), "")
		b.want("the other member", <-pending, "0:[{1 2 2}]")
		other.hangUp()
		b.want("stored", b.store.state(), "{1 [{1 2 2 0} {3 3 1 0}] 0}")
		b.want("what is left", []any{b.metric("sessions"), b.metric("partitions"), len(b.shares.groups), b.shares.entries}, "[0 0 0 0]")
	})
}

func TestSessionFollowsItsLatestConnection(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.produce(0, 1)
		m, other := b.member("m"), b.member("other")
		m.fetch()
		abandoned, closeFirst := m.begin(waiting(time.Minute)), m.hangUp
		m.connect()
		b.want("on a new connection", m.acknowledge(), "")
		b.want("the abandoned fetch", <-abandoned, "")
		closeFirst()
		b.want("after the first connection has ended", other.fetch(), "after 1s")
		pending := m.begin()
		m.hangUp()
		b.want("a fetch without a connection", <-pending, "")
		b.want("after the second has", other.fetch(), "0:[{0 0 2}]")
	})
}

func TestOpeningWhileTheSessionCloses(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.produce(0, 2)
		m := b.member("m")
		m.fetch()
		b.store.behave(behavior{delay: time.Millisecond})
		closing := m.begin(inEpoch(closeEpoch), acking(0, 0, accept))
		b.want("the new session", m.fetch(), "0:[{1 1 2}] after 2ms")
		b.want("the interrupted request", <-closing, "0:ack:COORDINATOR_NOT_AVAILABLE")
		b.want("its lock", m.acknowledge(acking(1, 1, accept)), "after 1ms")
	})
}

func TestPartitionsOfASession(t *testing.T) {
	withBroker(t, func(b *broker) {
		m := b.member("m")
		m.fetch(adding(1))
		b.produce(1, 1)
		b.want("a partition that was listed earlier", m.fetch(), "1:[{0 0 1}]")
		b.produce(1, 1)
		b.want("after opening without it", m.fetch(inEpoch(0)), "after 1s")
		b.produce(0, 1)
		m.fetch()
		b.produce(0, 1)
		b.want("without partitions", m.fetch(forgetting(0), forgetting(7)), "")
		b.want("a lock in a forgotten partition", m.acknowledge(acking(0, 0, accept)), "")
		b.want("partitions with locks", b.metric("partitions"), 1)
	})
}

func TestAResetReachesAnIdleQueue(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.produce(0, 2)
		m := b.member("m")
		m.fetch()
		finishAndReset := func() {
			b.want("accept", m.fetch(acking(0, 1, accept)), "after 1s")
			b.store.replace(statestore.State{Epoch: statestore.NoEpoch})
		}
		finishAndReset()
		time.Sleep(absence)
		b.want("a member that has stayed", m.fetch(), "after 1s")
		time.Sleep(absence + 1)
		b.want("a member that returns", m.fetch(), "0:[{0 1 1}]")
		finishAndReset()
		b.want("a session that opens again", m.fetch(inEpoch(0)), "0:[{0 1 1}]")
		finishAndReset()
		b.want("a new member", b.member("new").fetch(), "0:[{0 1 1}]")
	})
}

func TestRefusedAcknowledgements(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.produce(0, 3)
		m := b.member("m")
		m.fetch(exactly(0))
		b.want("before any delivery", m.acknowledge(acking(0, 0, accept)), "0:ack:INVALID_RECORD_STATE")
		m.fetch(exactly(2))
		denied := func(r *FetchRequest) {
			r.Allow = func(metadata.UUID) error { return protocol.Errorf(protocol.TopicAuthorizationFailed, "denied") }
		}
		b.want("without permission", m.fetch(acking(0, 0, accept), denied), "0:ack:TOPIC_AUTHORIZATION_FAILED 0:TOPIC_AUTHORIZATION_FAILED")
		b.want("overlapping", m.acknowledge(acking(0, 1, accept), acking(1, 1, accept)), "0:ack:INVALID_REQUEST")
		b.configure(func(s *Settings) { s.Renew = false })
		b.want("a forbidden renewal", m.acknowledge(acking(0, 0, renew)), "0:ack:INVALID_RECORD_STATE")
		b.want("the locks have stayed", m.acknowledge(acking(0, 1, accept, reject)), "")
		b.want("twice", m.acknowledge(acking(1, 1, accept)), "0:ack:INVALID_RECORD_STATE")
		b.want("beyond an empty window", m.acknowledge(acking(2, statestore.MaxOffset, accept)), "0:ack:INVALID_RECORD_STATE")
	})
}

func TestGapsMayCoverFinishedOffsets(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.produce(0, 6)
		m := b.member("m")
		m.fetch(exactly(5))
		b.member("other").fetch()
		b.want("accept", m.acknowledge(acking(0, 0, accept), acking(2, 3, accept, reject)), "")
		b.want("acknowledged", b.metric("acknowledged_records_total"), 3)
		b.want("before the start", m.acknowledge(acking(0, 0, gap)), "")
		b.want("finished and held", m.acknowledge(acking(0, 4, gap)), "")
		b.want("another member's", m.acknowledge(acking(5, 5, gap)), "0:ack:INVALID_RECORD_STATE")
		b.want("stored", b.store.state(), "{5 [{5 5 1 0}] 0}")
	})
}

func TestLocksExpireUnlessRenewed(t *testing.T) {
	withBroker(t, func(b *broker) {
		b.configure(func(s *Settings) { s.DeliveryLimit = 2 })
		b.produce(0, 3)
		m, other := b.member("m"), b.member("other")
		m.fetch()
		time.Sleep(10 * time.Second)
		b.store.behave(behavior{})
		b.want("renew", m.acknowledge(acking(0, 0, renew)), "")
		b.want("saves for a renewal", b.store.callCount(), 0)
		b.want("the other locks", other.fetch(waiting(time.Minute)), "0:[{1 2 2}] after 20s")
		b.want("the renewed lock", other.fetch(waiting(time.Minute)), "0:[{0 0 2}] after 10s")
		b.want("too late", m.acknowledge(acking(0, 0, accept)), "0:ack:INVALID_RECORD_STATE")
		b.want("at the limit", other.fetch(acking(0, 0, release), waiting(lockDuration)), "after 30s")
		b.want("stored", b.store.state(), "{3 [] 0}")
		for name, want := range map[string]int{"delivered_records_total": 6, "expired_locks_total": 5, "exhausted_records_total": 3} {
			b.want(name, b.metric(name), want)
		}
	})
}
