package txn

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol"
)

// Classic clients add partitions themselves and keep their epoch; KIP-890 clients do neither.
func TestTransactions(t *testing.T) {
	for name, bumps := range map[string]bool{"classic": false, "bumping": true} {
		t.Run(name, func(t *testing.T) {
			scenario(t, func(t *testing.T, b *broker) {
				c := b.client("a", bumps)
				want(t, "init", c.init(), protocol.None)
				if c.pid != 1001 || c.epoch != 0 {
					t.Fatalf("got producer %d, epoch %d; want 1001, 0", c.pid, c.epoch)
				}
				for i := range 6 {
					commit := i%2 == 0
					marker := c.epoch
					if bumps {
						marker++
					}
					want(t, "add", c.add(0, 2), protocol.None)
					if got := b.state("a"); got != "Ongoing" {
						t.Errorf("got state %s after adding partitions, want Ongoing", got)
					}
					want(t, "end", c.end(commit), protocol.None)
					b.wantMarkers("end", commit, marker, 0, 2)
					if got, want := b.state("a"), map[bool]string{true: "CompleteCommit", false: "CompleteAbort"}[commit]; got != want {
						t.Errorf("got state %s, want %s", got, want)
					}
					if i == 3 {
						b.failover()
					}
				}
			})
		})
	}
}

// A client may repeat EndTxn after a lost response, even to a new coordinator. A late copy does not
// affect the next transaction.
func TestEndIsIdempotent(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.client("a", true)
		want(t, "init", c.init(), protocol.None)
		want(t, "add", c.add(0), protocol.None)
		before := *c
		want(t, "commit", c.end(true), protocol.None)
		b.failover()
		again := before
		want(t, "commit again", again.end(true), protocol.None)
		if again != *c {
			t.Errorf("repeated request: got producer %d/%d, want %d/%d", again.pid, again.epoch, c.pid, c.epoch)
		}
		late := before
		want(t, "abort after a commit", late.end(false), protocol.InvalidTxnState)
		want(t, "add to the next transaction", c.add(1), protocol.None)
		late = before
		want(t, "late commit", late.end(true), protocol.ProducerFenced)
		if got := b.state("a"); got != "Ongoing" {
			t.Errorf("the next transaction is %s, want Ongoing", got)
		}
		classic := b.client("b", false)
		want(t, "init", classic.init(), protocol.None)
		want(t, "end without a transaction", classic.end(true), protocol.InvalidTxnState)
		want(t, "add", classic.add(0), protocol.None)
		want(t, "abort", classic.end(false), protocol.None)
		want(t, "abort again", classic.end(false), protocol.None)
		want(t, "commit after an abort", classic.end(true), protocol.InvalidTxnState)
	})
}

// A second producer with the same id fences the first and aborts its transaction.
func TestFencing(t *testing.T) {
	for name, bumps := range map[string]bool{"classic": false, "bumping": true} {
		t.Run(name, func(t *testing.T) {
			scenario(t, func(t *testing.T, b *broker) {
				old, successor := b.client("a", bumps), b.client("a", bumps)
				want(t, "init", old.init(), protocol.None)
				want(t, "add", old.add(1), protocol.None)
				want(t, "init by the new producer", successor.init(), protocol.None)
				b.wantMarkers("fencing", false, 1, 1)
				if successor.pid != old.pid || successor.epoch != 2 {
					t.Errorf("got producer %d/%d after %d/%d, want the same id with epoch 2", successor.pid, successor.epoch, old.pid, old.epoch)
				}
				fenced := protocol.ProducerFenced
				want(t, "commit by the old producer", old.end(true), fenced)
				want(t, "add by the old producer", old.add(0), fenced)
				want(t, "init by the old producer", old.init(), fenced)
				want(t, "add by the new producer", successor.add(0), protocol.None)
				want(t, "init by the old producer", old.init(), fenced)
				if got := b.state("a"); got != "Ongoing" {
					t.Errorf("the new producer's transaction is %s, want Ongoing", got)
				}
			})
		})
	}
}

// A producer that recovers from an error (KIP-360) repeats its request if the response is lost.
func TestProducerRecovers(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.client("a", true)
		want(t, "init", c.init(), protocol.None)
		want(t, "add", c.add(0), protocol.None)
		before := *c
		want(t, "recover", c.init(), protocol.None)
		b.wantMarkers("recovery", false, 1, 0)
		if c.epoch != 1 {
			t.Errorf("got epoch %d after the recovery, want 1", c.epoch)
		}
		b.failover()
		again := before
		want(t, "recover again", again.init(), protocol.None)
		if again != *c {
			t.Errorf("repeated request: got producer %d/%d, want %d/%d", again.pid, again.epoch, c.pid, c.epoch)
		}
		want(t, "add", c.add(0), protocol.None)
		want(t, "late recovery", before.init(), protocol.ProducerFenced)
	})
}

// A producer that has exhausted its epochs gets a new id, from EndTxn or InitProducerId.
func TestEpochExhaustion(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.client("a", true)
		want(t, "init", c.init(), protocol.None)
		nearly := transaction{producerID: c.pid, epoch: lastEpoch, formerEpoch: none, formerID: none, nextID: none}
		b.log.Write(0, key("a"), nearly.initialized(time.Now(), time.Minute).valueOf())
		b.failover()
		c.epoch = lastEpoch
		want(t, "add", c.add(0), protocol.None)
		before := *c
		want(t, "commit", c.end(true), protocol.None)
		b.wantMarkers("the last epoch", true, lastEpoch+1, 0)
		if c.pid == before.pid || c.epoch != 0 {
			t.Errorf("got producer %d/%d after %d/%d, want a new id with epoch 0", c.pid, c.epoch, before.pid, before.epoch)
		}
		again := before
		want(t, "commit again", again.end(true), protocol.None)
		if again != *c {
			t.Errorf("repeated request: got producer %d/%d, want %d/%d", again.pid, again.epoch, c.pid, c.epoch)
		}
		want(t, "add", c.add(0), protocol.None)
		want(t, "abort", c.end(false), protocol.None)

		b.log.Write(0, key("a"), nearly.initialized(time.Now(), time.Minute).valueOf())
		b.failover()
		old := b.client("a", true)
		old.pid, old.epoch = nearly.producerID, lastEpoch
		next := *old
		want(t, "recover", next.init(), protocol.None)
		if next.pid <= old.pid || next.epoch != 0 {
			t.Errorf("got producer %d/%d after %d/%d, want a new id with epoch 0", next.pid, next.epoch, old.pid, old.epoch)
		}
		again = *old
		want(t, "recover again", again.init(), protocol.None)
		if again != next {
			t.Errorf("repeated request: got producer %d/%d, want %d/%d", again.pid, again.epoch, next.pid, next.epoch)
		}
	})
}

// A transaction times out even if the coordinator changes in the meantime.
func TestTimeout(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.client("a", true)
		want(t, "init", c.init(), protocol.None)
		want(t, "add", c.add(0), protocol.None)
		time.Sleep(30 * time.Second)
		b.failover()
		if got := b.state("a"); got != "Ongoing" {
			t.Errorf("got state %s halfway through the timeout, want Ongoing", got)
		}
		time.Sleep(31 * time.Second)
		b.wantMarkers("timeout", false, 1, 0)
		want(t, "add", c.add(1), protocol.ProducerFenced)
		want(t, "commit", c.end(true), protocol.TransactionAbortable)
		want(t, "abort", c.end(false), protocol.None)
		want(t, "add to the next transaction", c.add(1), protocol.None)
	})
}

// A coordinator dies after the decision, before all markers are written. Its successor writes them
// in its own epoch.
func TestFailoverAfterDecision(t *testing.T) {
	for _, commit := range []bool{true, false} {
		scenario(t, func(t *testing.T, b *broker) {
			c := b.client("a", false)
			want(t, "init", c.init(), protocol.None)
			want(t, "add", c.add(0, 1), protocol.None)
			b.markers.refuse(protocol.NotLeaderOrFollower)
			want(t, "end", c.end(commit), protocol.None)
			time.Sleep(time.Second)
			want(t, "add while markers are missing", c.add(2), protocol.ConcurrentTransactions)
			b.topic.Depose(0)
			synctest.Wait()
			b.markers.refuse(protocol.None)
			time.Sleep(time.Second)
			if got := b.markers.take(); len(got) > 0 {
				t.Errorf("a coordinator that was replaced wrote %+v", got)
			}
			b.topic.Lead(0)
			synctest.Wait()
			written := b.markers.take()
			if len(written) != 1 || written[0].Committed != commit || written[0].CoordinatorEpoch != 3 {
				t.Errorf("markers %+v, want one with coordinator epoch 3, commit %v", written, commit)
			}
			want(t, "add", c.add(2), protocol.None)
		})
	}
}

// Markers wait until the decision is committed, because a failover could undo it.
func TestNoMarkerBeforeCommit(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.client("a", true)
		want(t, "init", c.init(), protocol.None)
		want(t, "add", c.add(0), protocol.None)
		b.log.Hold()
		want(t, "end", c.end(true), protocol.CoordinatorNotAvailable)
		if got := b.markers.take(); len(got) > 0 {
			t.Errorf("got markers %+v before the decision was committed, want none", got)
		}
		b.log.Release()
		time.Sleep(6 * time.Second)
		b.wantMarkers("after the commit", true, 1, 0)
		want(t, "end again", c.end(true), protocol.None)
	})
}

// An abort after a timeout is retried if the log rejects it.
func TestRefusedWrites(t *testing.T) {
	refused := protocol.Errorf(protocol.NotEnoughReplicas, "too few")
	scenario(t, func(t *testing.T, b *broker) {
		c := b.client("a", true)
		want(t, "init", c.init(), protocol.None)
		want(t, "add", c.add(0), protocol.None)
		b.log.FailAppend(refused, false)
		want(t, "end", c.end(true), protocol.CoordinatorNotAvailable)
		b.log.FailAppend(refused, false)
		time.Sleep(61 * time.Second)
		b.wantMarkers("timeout", false, 1, 0)
		want(t, "abort", c.end(false), protocol.None)
	})
}

func TestVerification(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.client("a", false)
		want(t, "init", c.init(), protocol.None)
		verify := func(what string, partition int32, code protocol.ErrorCode) {
			t.Helper()
			_, err := c.verify(partition, false)
			want(t, what, protocol.CodeOf(err), code)
		}
		verify("before the transaction", 0, protocol.TransactionAbortable)
		want(t, "add", c.add(0), protocol.None)
		verify("an added partition", 0, protocol.None)
		verify("a partition that was not added", 1, protocol.TransactionAbortable)
		want(t, "end", c.end(true), protocol.None)
		synctest.Wait()
		verify("after the transaction", 0, protocol.TransactionAbortable)
		want(t, "a partition that does not exist", c.add(7), protocol.UnknownTopicOrPartition)
		c.pid++
		want(t, "another producer id", c.add(0), protocol.InvalidProducerIDMapping)
	})
}

func TestExpiration(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		idle, busy := b.client("idle", true), b.client("busy", true)
		want(t, "init", idle.init(), protocol.None)
		want(t, "init", busy.init(), protocol.None)
		time.Sleep(6 * 24 * time.Hour)
		want(t, "add", busy.add(0), protocol.None)
		time.Sleep(26 * time.Hour)
		list := func(change func(*kmsg.ListTransactionsRequest)) (ids []string) {
			req := kmsg.NewPtrListTransactionsRequest()
			req.Version = 2
			change(req)
			for _, s := range b.ListTransactions(t.Context(), req).TransactionStates {
				ids = append(ids, s.TransactionalID+":"+s.TransactionState)
			}
			return ids
		}
		for name, change := range map[string]func(*kmsg.ListTransactionsRequest){
			"all":      func(*kmsg.ListTransactionsRequest) {},
			"by state": func(r *kmsg.ListTransactionsRequest) { r.StateFilters = []string{"completeabort"} },
			"by name":  func(r *kmsg.ListTransactionsRequest) { r.TransactionalIDPattern = new("b.*") },
			"by id":    func(r *kmsg.ListTransactionsRequest) { r.ProducerIDFilters = []int64{busy.pid} },
		} {
			if got := list(change); len(got) != 1 || got[0] != "busy:CompleteAbort" {
				t.Errorf("%s: got %v, want [busy:CompleteAbort]", name, got)
			}
		}
		if got := list(func(r *kmsg.ListTransactionsRequest) { r.DurationFilterMillis = 0 }); len(got) != 0 {
			t.Errorf("ended transactions are listed as open: %v", got)
		}
		want(t, "add by the expired producer", idle.add(0), protocol.InvalidProducerIDMapping)
	})
}

// A partition leader verifies a batch while the previous transaction is ending. The guard must be
// newer than the marker, or the log would confuse the two transactions.
func TestVerificationWaitsForTheEnd(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.client("a", true)
		want(t, "init", c.init(), protocol.None)
		want(t, "add", c.add(0), protocol.None)
		b.markers.refuse(protocol.NotLeaderOrFollower)
		want(t, "end", c.end(true), protocol.None)
		guard := make(chan replica.TransactionGuard, 1)
		go func() {
			g, err := b.Verify(t.Context(), Member{TransactionalID: "a", ProducerID: c.pid, ProducerEpoch: c.epoch, Topic: "orders", Add: true})
			want(t, "verify", protocol.CodeOf(err), protocol.None)
			guard <- g
		}()
		time.Sleep(50 * time.Millisecond)
		ended := time.Now()
		b.markers.refuse(protocol.None)
		if g := <-guard; !g.Verified.After(ended) {
			t.Errorf("the guard was verified at %v, want after %v", g.Verified, ended)
		}
	})
}

// silentPeers are paused brokers: they accept requests but never respond.
type silentPeers struct{}

func (silentPeers) Request(ctx context.Context, _ int32, _ string, _ kmsg.Request) (kmsg.Response, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

// A paused coordinator blocks a producer's connection only briefly.
func TestPausedCoordinator(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		b.images.apply(t, metadata.PartitionChangeRecord{TopicID: metadata.UUID{9}, Replicas: []int32{2}, ISR: []int32{2}, Leader: new(int32(2))})
		b.peers = silentPeers{}
		asked := time.Now()
		_, err := b.client("a", true).verify(0, true)
		want(t, "verify", protocol.CodeOf(err), protocol.CoordinatorNotAvailable)
		if took := time.Since(asked); took > 2*time.Second {
			t.Errorf("the producer waited %v, want 2s", took)
		}
	})
}

// The coordinator's metadata lags behind a partition leader's. It must not accept a partition that
// it could not send a marker to.
func TestUnknownPartitionIsNotAdded(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.client("a", true)
		want(t, "init", c.init(), protocol.None)
		want(t, "add a new partition", c.add(3), protocol.CoordinatorNotAvailable)
		b.images.apply(t, topicRecords(1, "orders", 4)[4])
		want(t, "retry", c.add(3), protocol.None)
		want(t, "commit", c.end(true), protocol.None)
		b.wantMarkers("commit", true, 1, 3)
		want(t, "add a negative partition", c.add(-1), protocol.CoordinatorNotAvailable)
	})
}

func TestTimeoutInTheLastEpoch(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.client("a", true)
		c.pid, c.epoch = 7, lastEpoch
		last := transaction{producerID: c.pid, epoch: c.epoch, formerEpoch: none, formerID: none, nextID: none}
		b.log.Write(0, key("a"), last.initialized(time.Now(), time.Minute).valueOf())
		b.failover()
		want(t, "add", c.add(0), protocol.None)
		time.Sleep(61 * time.Second)
		b.wantMarkers("timeout", false, lastEpoch+1, 0)
		again := *c
		want(t, "abort", c.end(false), protocol.None)
		want(t, "abort again", again.end(false), protocol.None)
		if c.pid == 7 || again != *c {
			t.Errorf("producer %d/%d, after the retry %d/%d; want one new id", c.pid, c.epoch, again.pid, again.epoch)
		}
		want(t, "add", c.add(0), protocol.None)
		want(t, "commit", c.end(true), protocol.None)
		b.wantMarkers("the next transaction", true, 1, 0)
	})
}

func TestRepeatedAddWritesNothing(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.begin("a", false, 0, 1)
		before := b.log.Appends()
		want(t, "add again", c.add(1), protocol.None)
		if n := b.log.Appends() - before; n != 0 {
			t.Errorf("got %d new batches, want 0", n)
		}
	})
}

// A producer keeps its id through the last epoch. It learns its next id before the last
// transaction is complete, and must then be told to wait rather than be fenced.
func TestHandoverToTheNextProducerID(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		c := b.client("a", true)
		c.pid, c.epoch = 7, lastEpoch-1
		x := transaction{producerID: c.pid, epoch: c.epoch, formerEpoch: none, formerID: none, nextID: none}
		b.log.Write(0, key("a"), x.initialized(time.Now(), time.Minute).valueOf())
		b.failover()
		want(t, "add", c.add(0), protocol.None)
		again := *c
		want(t, "commit", c.end(true), protocol.None)
		want(t, "commit again", again.end(true), protocol.None)
		if again.pid != 7 || again.epoch != lastEpoch {
			t.Fatalf("producer %d/%d, want 7/%d", again.pid, again.epoch, lastEpoch)
		}
		want(t, "add in the last epoch", c.add(0), protocol.None)
		b.markers.refuse(protocol.NotLeaderOrFollower)
		want(t, "commit in the last epoch", c.end(true), protocol.None)
		want(t, "add with the next id", c.add(0), protocol.ConcurrentTransactions)
		b.markers.refuse(protocol.None)
		want(t, "add after the markers", c.add(0), protocol.None)
	})
}

func TestIDLimitRefusesOnlyNewIDs(t *testing.T) {
	scenario(t, func(t *testing.T, b *broker) {
		want(t, "the first id", b.client("a", true).init(), protocol.None)
		want(t, "a second id", b.client("b", true).init(), protocol.CoordinatorNotAvailable)
		want(t, "the first id again", b.client("a", true).init(), protocol.None)
	}, func(c *Config) { c.MaxIDs = 1 })
}
