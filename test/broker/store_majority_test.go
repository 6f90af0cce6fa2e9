package broker_test

import (
	"testing"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/broker"
)

// fakeOnStore commits without its peers, as a backend on an external store does.
type fakeOnStore struct{ *consensustest.Fake }

func (f fakeOnStore) Describe() consensus.Description {
	d := f.Fake.Describe()
	d.Capabilities = []consensus.Capability{consensus.CapExternalStore}
	return d
}

func TestControllerOnAStoreNeedsMostMembers(t *testing.T) {
	t.Parallel()
	store, copied := consensustest.NewFakeCluster(3), consensustest.NewFakeCluster(3)
	store.Elect(1, 1)
	copied.Elect(3, 1)
	peers := map[int32]string{1: freeAddress(t), 2: freeAddress(t), 3: freeAddress(t)}
	start := func(id int32, log *consensustest.FakeCluster) *broker.Broker {
		cfg := testConfig(t, id)
		cfg.ClusterBind, cfg.ClusterAdvertise, cfg.Peers = peers[id], peers[id], peers
		cfg.LeaveTimeout = time.Millisecond
		return runUntilCleanup(t, cfg, fakeOnStore{log.Replica(uint64(id))})
	}
	start(3, copied)
	leader := start(1, store)
	start(2, store)
	until(within(t, time.Minute), t, "the majority's brokers are unfenced", func() bool {
		b, ok := leader.Image().Broker(2)
		return ok && !b.Fenced
	})
	if entries := copied.Entries(); len(entries) > 1 {
		t.Errorf("the broker on the copy has written %d entries after its no-op", len(entries)-1)
	}
}
