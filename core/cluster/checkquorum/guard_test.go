package checkquorum

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/test/must"
)

const testLease = time.Second

type onStore struct{ consensus.Client }

func (onStore) Describe() consensus.Description {
	return consensus.Description{Capabilities: []consensus.Capability{consensus.CapExternalStore}}
}

// cluster is some brokers whose replica ids equal their broker ids. It also is their network.
type cluster struct {
	*testing.T
	store  *consensustest.FakeCluster
	voters []consensus.Member

	mu        sync.Mutex
	witnesses map[int32]*Witness
	faults    map[int32]func(context.Context) error // what a call to a broker does first
}

func inCluster(t *testing.T, size int, test func(*cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{T: t, store: consensustest.NewFakeCluster(size), witnesses: map[int32]*Witness{}, faults: map[int32]func(context.Context) error{}}
		for id := 1; id <= size; id++ {
			c.voters = append(c.voters, consensus.Member{ReplicaID: uint64(id), BrokerID: int32(id)})
		}
		test(c)
	})
}

// start runs a broker on a store.
func (c *cluster) start(id int32, store *consensustest.FakeCluster) Log {
	w := NewWitness(Config{ReplicaID: uint64(id), Lease: testLease, Peers: c}, slog.New(slog.DiscardHandler))
	log := w.Guard(consensus.Metadata, func() []consensus.Member { return c.voters }).Wrap(onStore{store.Replica(uint64(id))})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.witnesses[id] = w
	go log.Run(c.Context())
	return log
}

func (c *cluster) fail(id int32, fault func(context.Context) error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults[id] = fault
}

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func (c *cluster) Call(ctx context.Context, broker int32, _, _ string, args, result any) ([]byte, error) {
	c.mu.Lock()
	w, fault := c.witnesses[broker], c.faults[broker]
	c.mu.Unlock()
	if fault != nil {
		if err := fault(ctx); err != nil {
			return nil, err
		}
	}
	if w == nil {
		return nil, interbroker.ErrUnreachable
	}
	confirmed, err := w.Confirm(ctx, args.(Claim))
	*result.(*bool) = confirmed
	return nil, err
}

func leads(log Log) bool {
	lead, _ := log.LeaderFor(consensus.Metadata)
	return lead.Leader != consensus.NoLeader || lead.Role != consensus.Follower
}

// wantLeads fails unless the log's channel announces the wanted state in time.
func (c *cluster) wantLeads(log Log, want bool, within time.Duration) {
	c.Helper()
	for timeout := time.After(within); ; {
		_, changed := log.LeaderFor(consensus.Metadata)
		if leads(log) == want {
			return
		}
		select {
		case <-changed:
		case <-timeout:
			c.Fatalf("after %v, leading is still %t", within, !want)
		}
	}
}

// wantSteady fails if the log's leadership differs at any instant of several leases.
func (c *cluster) wantSteady(log Log, want bool) {
	c.Helper()
	for range 500 {
		time.Sleep(testLease / 100)
		if leads(log) != want {
			c.Fatalf("leading is %t", !want)
		}
	}
}

func TestLeaderNeedsMostMembers(t *testing.T) {
	for size := 1; size <= 5; size++ {
		inCluster(t, size, func(c *cluster) {
			c.store.Elect(1, 1)
			log := c.start(1, c.store)
			for running := 1; 2*running <= size; running++ {
				c.wantSteady(log, false)
				c.start(int32(running+1), c.store)
			}
			c.wantLeads(log, true, testLease/2)
			c.wantSteady(log, true)
		})
	}
}

func TestOnlyAFollowerOfThisTermConfirms(t *testing.T) {
	for name, elect := range map[string]func(copied *consensustest.FakeCluster){
		"no leader":       func(*consensustest.FakeCluster) {},
		"another leader":  func(copied *consensustest.FakeCluster) { copied.Elect(3, 2) },
		"an earlier term": func(copied *consensustest.FakeCluster) { copied.Elect(1, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 3, func(c *cluster) {
				copied := consensustest.NewFakeCluster(3)
				elect(copied)
				c.store.Elect(1, 2)
				c.start(2, copied)
				c.wantSteady(c.start(1, c.store), false)
			})
		})
	}
}

func TestBrokerWithANewDiskDoesNotConfirm(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.voters[1].ReplicaID = 7
		c.store.Elect(1, 1)
		c.start(2, c.store)
		c.wantSteady(c.start(1, c.store), false)
	})
}

func TestLeaseEndsAndResumes(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.store.Elect(1, 1)
		c.start(2, c.store)
		c.fail(3, hang)
		log := c.start(1, c.store)
		c.wantLeads(log, true, testLease/10) // a silent member delays nothing
		c.wantSteady(log, true)

		c.fail(2, hang)
		time.Sleep(testLease)
		if leads(log) {
			t.Fatal("the leader has outlasted its lease")
		}
		c.fail(2, nil)
		c.wantLeads(log, true, 2*testLease)
		c.fail(2, hang)
		c.wantLeads(log, false, 2*testLease)
	})
}

func TestLeaseCountsFromTheQuestion(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.store.Elect(1, 1)
		c.start(2, c.store)
		c.fail(2, func(context.Context) error {
			c.fail(2, hang)
			time.Sleep(testLease * 9 / 10)
			return nil
		})
		began, log := time.Now(), c.start(1, c.store)
		c.wantLeads(log, true, testLease)
		time.Sleep(time.Until(began.Add(testLease)))
		if leads(log) {
			t.Error("a late answer has extended the lease")
		}
	})
}

func TestLeaseDoesNotCoverTheNextTerm(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.store.Elect(1, 1)
		c.start(2, c.store)
		log := c.start(1, c.store)
		c.wantLeads(log, true, testLease)
		c.fail(2, hang)
		c.store.Elect(1, 2)
		c.wantSteady(log, false)
	})
}

func TestMemberOfThePreviousReleaseCounts(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.store.Elect(1, 1)
		c.fail(2, func(context.Context) error { return protocol.Errorf(protocol.UnsupportedVersion, "unknown call") })
		c.wantLeads(c.start(1, c.store), true, testLease)
	})
}

func TestBackendWithItsOwnMajorityIsLeftAlone(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.store.Elect(1, 1)
		w := NewWitness(Config{ReplicaID: 1, Lease: testLease}, slog.New(slog.DiscardHandler))
		log := w.Guard(consensus.Metadata, nil).Wrap(c.store.Replica(1))
		go log.Run(c.Context())
		c.wantSteady(log, true)
	})
}

// Applying an entry acknowledges it, so nothing that a lone leader commits is delivered.
func TestEntriesWaitForTheMajority(t *testing.T) {
	inCluster(t, 3, func(c *cluster) {
		c.store.Elect(1, 1)
		log := c.start(1, c.store)
		var delivered []uint64
		go func() {
			_ = log.Subscribe(c.Context(), consensus.Metadata, 1, func(b consensus.Batch) error { // it ends with the test
				c.mu.Lock()
				defer c.mu.Unlock()
				for _, e := range b.Entries {
					delivered = append(delivered, e.Index)
				}
				return nil
			})
		}()
		want := func(when string, indexes ...uint64) {
			c.Helper()
			time.Sleep(3 * testLease)
			c.mu.Lock()
			defer c.mu.Unlock()
			if !slices.Equal(delivered, indexes) {
				c.Fatalf("%s: got entries %v, want %v", when, delivered, indexes)
			}
		}
		propose := func(sequence uint64) {
			must.NoError(c, log.Propose(c.Context(), consensus.Proposal{Group: consensus.Metadata, Term: 1, Sequence: sequence, Data: []byte("x")}).Err)
		}
		want("alone")
		c.start(2, c.store)
		want("with a majority", 1)
		propose(1)
		want("after a proposal", 1, 2)
		c.fail(2, hang)
		want("cut off", 1, 2)
		propose(2)
		want("after a late proposal", 1, 2)
		c.store.Elect(1, 2)
		want("in its next term", 1, 2)
		c.store.Elect(2, 3)
		want("under another leader", 1, 2, 3, 4, 5)
	})
}

func TestWithheld(t *testing.T) {
	noOp, proposal := consensus.Entry{Term: 1, Internal: true}, consensus.Entry{Term: 1}
	for name, tt := range map[string]struct {
		entries []consensus.Entry
		commit  uint64
		want    int
	}{
		"nothing":                   {nil, 3, 0},
		"other leaders' proposals":  {[]consensus.Entry{noOp, proposal}, 2, 2},
		"no-ops at the end":         {[]consensus.Entry{proposal, noOp, noOp}, 3, 1},
		"no-ops before more":        {[]consensus.Entry{proposal, noOp}, 3, 2},
		"the term that it last led": {[]consensus.Entry{proposal, {Term: 5}, {Term: 6}}, 9, 1},
	} {
		for i := range tt.entries {
			tt.entries[i].Index = uint64(i + 1)
		}
		if got := withheld(consensus.Batch{Entries: tt.entries, Commit: tt.commit}, 5); got != tt.want {
			t.Errorf("%s: %d entries pass, want %d", name, got, tt.want)
		}
	}
}
