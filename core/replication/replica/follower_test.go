package replica

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// fetchOf returns a follower's request. A negative durable end means that it reports none.
func fetchOf(id int32, epoch, offset, durable int64) ReadRequest {
	r := readAt(offset)
	r.Replica, r.DurableEnd = &Follower{ID: id, Epoch: epoch}, durable
	return r
}

// heldDisks gives every broker a disk of its own, which can be held.
func heldDisks(disks map[int32]*faultFS) func(*Config) {
	return func(cfg *Config) {
		cfg.FetchMaxWait, cfg.ReplicaLagTimeMax = time.Hour, 4*time.Hour // no timeout fires
		if disks[cfg.BrokerID] == nil {
			disks[cfg.BrokerID] = &faultFS{}
		}
		cfg.FS = disks[cfg.BrokerID]
	}
}

func TestFollowersFetchAheadOfTheirDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disks := map[int32]*faultFS{}
		c := testCluster(t, 2, heldDisks(disks))
		topic := c.topic("orders", 1, []int32{1, 2})
		leader, follower := c.on(1, topic), c.on(2, topic)
		c.mustProduce(leader, AcksAll, "a")
		release := disks[2].hold()
		defer release()
		var last Appended
		for _, v := range []string{"b", "c", "d"} { // the sync of the first is stalled
			last = c.mustProduce(leader, AcksLeader, v)
			c.await("the follower has it in its page cache", func() bool { return follower.log.End() == last.End })
		}
		if durable := follower.log.Durable(); durable != 1 {
			t.Fatalf("the follower has %d durable records while its disk is stalled", durable)
		}
		if s := leader.State(); s.HighWatermark != 1 {
			t.Errorf("high watermark is %d, the follower has 1 durable record", s.HighWatermark)
		}
		release()
		// The follower's fetch waits for records, for an hour.
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := leader.AwaitAcks(ctx, last, AcksAll); err != nil {
			t.Errorf("acks=all after the follower's disk recovered: %v", err)
		}
		c.awaitMark(2, topic, last.End)
	})
}

// A follower catches up even if full-size responses time out on its link.
func TestSlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 2, func(cfg *Config) { cfg.FetchTimeout = 20 * time.Millisecond })
		topic := c.topic("orders", 1, []int32{1, 2})
		c.isolate(2, true)
		leader := c.on(1, topic)
		for range 40 {
			c.mustProduce(leader, AcksLeader, strings.Repeat("x", 20_000))
		}
		c.carries.Store(100_000)
		c.isolate(2, false)
		c.await("the follower has everything", func() bool { return c.on(2, topic).log.End() == 40 })
	})
}

func TestLink(t *testing.T) {
	const most = 1 << 20
	var l link
	late := fmt.Errorf("fetch: %w", context.DeadlineExceeded)
	for _, want := range []int{512 << 10, 256 << 10, 128 << 10, 64 << 10, 64 << 10} {
		l.answered(late, most)
		if got := l.limit(most); got != want {
			t.Fatalf("got %d, want %d", got, want)
		}
	}
	l.answered(errCut, most)
	for range 4*(growAfterFetches+1) - 1 {
		l.answered(nil, most)
	}
	if got := l.limit(most); got != most/2 {
		t.Errorf("limit after many successes is %d, want %d", got, most/2)
	}
	l.answered(nil, most)
	if got := l.limit(most); got != most {
		t.Errorf("limit after one more success is %d, want %d", got, most)
	}
	if got := l.limit(1000); got != 1000 {
		t.Errorf("limit(1000) = %d, want 1000", got)
	}
}

// A follower loses power before its fetched records are durable, restarts while still in the ISR, and
// becomes the leader. None of the lost records may have been acknowledged.
func TestPowerCutBetweenPageCacheAndDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disks := map[int32]*faultFS{}
		c := testCluster(t, 3, heldDisks(disks))
		topic := c.topic("orders", 1, []int32{1, 2, 3}, "min.insync.replicas", "2")
		c.mustProduce(c.on(1, topic), AcksAll, "a")
		defer disks[2].hold()()
		b := c.mustProduce(c.on(1, topic), AcksLeader, "b")
		c.await("the followers have it in their page caches", func() bool {
			return c.on(2, topic).log.End() == b.End && c.on(3, topic).log.Durable() == b.End
		})
		if done, err := c.on(1, topic).Acked(b, AcksAll); done {
			t.Fatalf("acknowledged (%v) before a member of the ISR has it on its disk", err)
		}
		c.crash(2)
		c.isolate(2, true)
		c.start(2)
		c.elect(topic, 2)
		if got := c.on(2, topic).log.End(); got != 1 {
			t.Fatalf("the new leader has %d records after the power cut, want 1", got)
		}
		c.isolate(2, false)
		last := c.mustProduce(c.on(2, topic), AcksAll, "c")
		for id := range c.nodes {
			c.awaitMark(id, topic, last.End)
			if got := valuesOf(t, c.on(id, topic), last.End); len(got) != 2 || got[0] != "a" || got[1] != "c" {
				t.Errorf("broker %d has %q", id, got)
			}
		}
	})
}

// While a fetcher waits for the disk on one partition, it still reports the progress of the others.
func TestOtherPartitionsAreReportedMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var waits atomic.Pointer[func()]
		disks := map[int32]*faultFS{2: {renaming: func(to string) {
			if wait := waits.Load(); wait != nil && strings.HasSuffix(to, "trimmed-0/log-checkpoint") {
				(*wait)()
			}
		}}}
		c := testCluster(t, 2, heldDisks(disks))
		trimmed, orders := c.topic("trimmed", 1, []int32{1, 2}), c.topic("orders", 2, []int32{1, 2})
		c.awaitMark(2, trimmed, c.mustProduce(c.on(1, trimmed), AcksAll, "a").End)
		release := disks[2].hold()
		defer release()
		leader := c.on(1, orders)
		a := c.mustProduce(leader, AcksLeader, "b")
		c.await("the follower has it in its page cache", func() bool { return c.on(2, orders).log.End() == a.End })
		over := make(chan error, 1)
		waits.Store(new(func() {
			waits.Store(nil)
			release()
			ctx, cancel := contextWithin(30 * time.Second)
			defer cancel()
			over <- leader.AwaitAcks(ctx, a, AcksAll)
		}))
		if _, err := c.on(1, trimmed).DeleteRecords(t.Context(), HighWatermarkOffset); err != nil {
			t.Fatal(err)
		}
		if err := <-over; err != nil {
			t.Errorf("acks=all while the follower waits for another partition: %v", err)
		}
	})
}

func TestRelaxedSyncModesAcknowledgeFromPageCache(t *testing.T) {
	for _, sync := range []string{"os", "interval"} {
		t.Run(sync, func(t *testing.T) {
			disks := map[int32]*faultFS{}
			c := testCluster(t, 2, heldDisks(disks))
			topic := c.topic("orders", 1, []int32{1, 2}, "durability.sync", sync)
			defer disks[2].hold()()
			c.mustProduce(c.on(1, topic), AcksAll, "a")
		})
	}
}

// A follower counts by its durable end, and only if its process is current and its log has not
// diverged.
func TestDurableEndOfAFollower(t *testing.T) {
	type fetch struct {
		epoch, offset, durable int64
		lastEpoch              int32 // -1 if unknown
	}
	tests := []struct {
		name    string
		fetches []fetch
		want    int64 // high watermark; the leader has three records durably
	}{
		{name: "the log's end does not count", fetches: []fetch{{2, 3, 0, -1}}, want: 0},
		{name: "the durable end counts", fetches: []fetch{{2, 3, 2, -1}}, want: 2},
		{name: "it defaults to the fetch offset", fetches: []fetch{{2, 3, -1, -1}}, want: 3},
		{name: "capped at the fetch offset", fetches: []fetch{{2, 1, 3, -1}}, want: 1},
		{name: "a late report lowers nothing", fetches: []fetch{{2, 2, 1, -1}, {2, 3, 3, -1}, {2, 2, 2, -1}}, want: 3},
		{name: "a replaced process is ignored", fetches: []fetch{{3, 1, 1, -1}, {2, 3, 3, -1}}, want: 1},
		{name: "a diverged log does not count", fetches: []fetch{{2, 3, 3, 7}}, want: 0},
		{name: "a matching log counts", fetches: []fetch{{2, 3, 3, 0}}, want: 3},
		{name: "a longer log does not count", fetches: []fetch{{2, 4, 3, 0}}, want: 0},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, p, _ := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1, 2}})
			if _, err := p.Append(batchOf("a", "b", "c"), AcksLeader, AppendOptions{}); err != nil {
				t.Fatal(err)
			}
			p.chores.Sync(t.Context())
			for _, f := range tt.fetches {
				r := fetchOf(2, f.epoch, f.offset, f.durable)
				r.LastFetchedEpoch = f.lastEpoch
				if res, err := p.Read(r); err != nil {
					t.Fatal(err)
				} else if res.Records != nil {
					res.Records.Release()
				}
			}
			if got := p.State().HighWatermark; got != tt.want {
				t.Errorf("high watermark is %d, want %d", got, tt.want)
			}
		})
	}
}

// A fetch from an earlier leader epoch does not move the high watermark.
func TestReportFromStaleEpoch(t *testing.T) {
	m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1, 2}})
	if _, err := produce(p, AcksLeader, "a"); err != nil {
		t.Fatal(err)
	}
	p.chores.Sync(t.Context())
	for _, leader := range []int32{2, 1} {
		imgs.replay(t, metadata.PartitionChangeRecord{TopicID: p.key.topic, Leader: &leader})
		m.OnImage(nil, imgs.Current())
	}
	r := fetchOf(2, 2, 1, 1)
	r.CurrentLeaderEpoch = 0
	if _, err := p.Read(r); err == nil {
		t.Error("a fetch from a stale epoch was served")
	}
	if got := p.State().HighWatermark; got != 0 {
		t.Errorf("high watermark is %d, want 0", got)
	}
}

// A follower outside the ISR stops delaying the high watermark once it goes silent.
func TestSilentFollowerDoesNotHoldHighWatermark(t *testing.T) {
	m, p, _ := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1}})
	l := p.leadership.Load()
	begun := *l
	begun.epochStart = 1 // the follower lacks an earlier record and cannot join yet
	p.inSync.leadership.Store(&begun)
	now := time.Now()
	p.inSync.leader.followerFetched(&begun, fetchOf(2, 2, 0, -1), now)
	if _, err := produce(p, AcksLeader, "a"); err != nil {
		t.Fatal(err)
	}
	p.chores.Sync(t.Context())
	m.isr.advanceDelayed(now.Add(m.cfg.silentAfter()))
	if got := p.State().HighWatermark; got != 0 {
		t.Fatalf("high watermark is %d, but an empty follower is about to join", got)
	}
	m.isr.advanceDelayed(now.Add(m.cfg.silentAfter() + 1))
	if got := p.State().HighWatermark; got != 1 {
		t.Errorf("high watermark is %d after the follower went silent, want 1", got)
	}
}

// A returning follower delays the high watermark only after it has copied the records it missed.
func TestReturningFollowerDoesNotHoldHighWatermark(t *testing.T) {
	for _, tt := range []struct {
		name  string
		epoch int64 // broker epoch after it returns; initially 2
	}{{"the same process", 2}, {"another process", 9}} {
		t.Run(tt.name, func(t *testing.T) {
			m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1, 2}})
			at := time.Now()
			step := func(fetched, want int64) {
				t.Helper()
				at = at.Add(m.cfg.silentAfter())
				p.inSync.leader.followerFetched(p.leadership.Load(), fetchOf(2, tt.epoch, fetched, -1), at)
				if _, err := produce(p, AcksLeader, "a"); err != nil {
					t.Fatal(err)
				}
				if err := p.log.Sync(t.Context(), p.log.End()); err != nil {
					t.Fatal(err)
				}
				p.inSync.leader.advanceHighWatermark(at)
				if got := p.State().HighWatermark; got != want {
					t.Errorf("high watermark is %d with %d records, and %d on the follower; want %d", got, p.log.End(), fetched, want)
				}
			}
			p.inSync.leader.followerFetched(p.leadership.Load(), fetchOf(2, 2, 0, -1), at)
			for range 3 {
				if _, err := produce(p, AcksLeader, "a"); err != nil {
					t.Fatal(err)
				}
			}
			if tt.epoch != 2 {
				imgs.replay(t, metadata.RegisterBrokerRecord{ID: 2, Epoch: tt.epoch, Incarnation: metadata.UUID{9}})
			}
			imgs.replay(t, metadata.PartitionChangeRecord{TopicID: p.key.topic, ISR: []int32{1}})
			m.OnImage(nil, imgs.Current())
			step(0, 4)
			step(1, 5)
			step(3, 5)
			step(6, 6)
		})
	}
}

// A replica that is removed and added again on a running broker starts empty, and must catch up before
// it joins the ISR.
func TestRecreatedReplicaMustCatchUp(t *testing.T) {
	away := metadata.PartitionChangeRecord{TopicID: metadata.UUID{1}, Replicas: []int32{1}, ISR: []int32{1}}
	back := metadata.PartitionChangeRecord{TopicID: metadata.UUID{1}, Replicas: []int32{1, 2}}
	tests := []struct {
		name   string
		images [][]metadata.Record // images that the leader sees
		late   bool                // a fetch from the previous replica comes after them
	}{
		{name: "in one image", images: [][]metadata.Record{{away, back}}},
		{name: "in one image, with a late fetch", images: [][]metadata.Record{{away, back}}, late: true},
		{name: "in two images, with a late fetch", images: [][]metadata.Record{{away}, {back}}, late: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			m, p, imgs := leaderOnly(t, metadata.PartitionRecord{Replicas: []int32{1, 2}, ISR: []int32{1, 2}})
			if _, err := p.Append(batchOf("a", "b", "c"), AcksLeader, AppendOptions{}); err != nil {
				t.Fatal(err)
			}
			p.chores.Sync(t.Context())
			// wanted is the ISR that the leader asks for after the follower has fetched.
			wanted := func(partitionEpoch int32, offset int64) []int32 {
				t.Helper()
				r := fetchOf(2, 2, offset, offset)
				r.PartitionEpoch = partitionEpoch
				if _, err := p.Read(r); err != nil {
					t.Fatal(err)
				}
				p.inSync.mu.Lock()
				defer p.inSync.mu.Unlock()
				if p.inSync.leader.followers.Proposed() == nil {
					return p.leadership.Load().isr
				}
				return p.inSync.leader.followers.Proposed()
			}
			before := p.leadership.Load().partitionEpoch
			wanted(before, 3)
			for _, records := range tt.images {
				old := imgs.Current()
				imgs.replay(t, records...)
				m.OnImage(old, imgs.Current())
			}
			now := p.leadership.Load().partitionEpoch
			alone := []int32{1}
			if got := wanted(now, 0); !slices.Equal(got, alone) {
				t.Errorf("the leader asks for ISR %v although broker 2 has nothing", got)
			}
			if tt.late {
				if got := wanted(before, 3); !slices.Equal(got, alone) {
					t.Errorf("the leader asks for ISR %v after a fetch from the previous replica", got)
				}
			}
			if got := wanted(now, 2); !slices.Equal(got, alone) {
				t.Errorf("the leader asks for ISR %v although broker 2 lacks a record", got)
			}
			if got, want := wanted(now, 3), []int32{1, 2}; !slices.Equal(got, want) {
				t.Errorf("the leader asks for ISR %v when broker 2 has everything, want %v", got, want)
			}
		})
	}
}

func TestFollowerWakesReadersOnceRecordsAreCommittedAndDurable(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		followers, consumers := p.watchdog(true), p.watchdog(false)
		want := func(when string, follower, consumer bool) {
			t.Helper()
			if f, c := followers(), consumers(); f != follower || c != consumer {
				t.Errorf("%s: a follower is woken: %v, a consumer: %v; want %v and %v", when, f, c, follower, consumer)
			}
		}
		release := p.m.cfg.FS.(*faultFS).hold()
		p.must(p.receive(p.response(2, 1)))
		want("copied", true, false)
		release()
		pass(time.Second)
		want("durable", true, true)
		p.must(p.receive(p.response(0, 2)))
		want("committed", true, true)
		p.must(p.receive(p.response(0, 2)))
		want("unchanged", false, false)
	})
}

// watchdog returns a function that reports whether a reader was woken since the last call.
func (p fixture) watchdog(follower bool) (woken func() bool) {
	list := NewWatchlist()
	list.Add(nil)
	list.Take()[0].watch(&p.localReplica, follower)
	return func() bool {
		defer list.Take()
		return len(list.signal) > 0
	}
}

func TestFollowerReportsTheEpochOfItsLastRecord(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		p.write(batchOf("a"))
		p.elect(2, 1, 2) // its second leadership has no records
		if got := p.position().lastEpoch; got != 0 || p.log.LatestEpoch() > 0 {
			t.Errorf("last epoch is %d and the log's latest is %d, want 0", got, p.log.LatestEpoch())
		}
	})
}

func TestFollowerRefusesCorruptRecords(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		resp := p.response(1, 1)
		resp.RecordBatches[len(resp.RecordBatches)-1] ^= 1
		wantCode(t, p.receive(resp), protocol.CorruptMessage)
		p.must(p.receive(p.response(1, 1)))
		p.wantOffsets(0, 1, 1)
	})
}
