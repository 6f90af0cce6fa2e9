package replica

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// idleCluster runs f on simulated time, with three brokers that have long been in sync on many topics.
func idleCluster(t *testing.T, f func(c *cluster, topics []metadata.UUID)) {
	synctest.Test(t, func(t *testing.T) {
		c := testCluster(t, 3, func(cfg *Config) { cfg.FetchMaxWait, cfg.ReplicaLagTimeMax = time.Second, 5*time.Second })
		var topics []metadata.UUID
		for i := range byte(20) {
			topics = append(topics, c.topic(fmt.Sprint("idle-", i), 10+i, []int32{1, 2, 3}))
		}
		pass(time.Minute)
		f(c, topics)
	})
}

func TestIdlePartitionsAreNotRead(t *testing.T) {
	idleCluster(t, func(c *cluster, topics []metadata.UUID) {
		before := c.reads.Load()
		pass(time.Minute)
		if c.reads.Load() != before {
			t.Errorf("an idle minute cost %d reads", c.reads.Load()-before)
		}
		c.mustProduce(c.on(1, topics[0]), AcksAll, "a")
		pass(time.Minute)
		if c.reads.Load()-before >= int64(len(topics)) {
			t.Errorf("one record cost %d reads", c.reads.Load()-before)
		}
		c.awaitMark(2, topics[0], 1)
	})
}

// A follower's lag begins with the first record that it lacks, not with the last fetch that named the partition.
func TestIdleFollowerStaysInTheISR(t *testing.T) {
	idleCluster(t, func(c *cluster, topics []metadata.UUID) {
		p := c.on(1, topics[0])
		c.isolate(3, true)
		pass(2 * time.Second)
		c.mustProduce(p, AcksLeader, "a")
		pass(time.Second)
		if len(p.State().ISR) != 3 {
			t.Errorf("the ISR is %v after a pause within replica.lag.time.max.ms", p.State().ISR)
		}
		pass(5 * time.Second)
		if !slices.Equal(p.State().ISR, []int32{1, 2}) {
			t.Errorf("the ISR is %v after a longer pause, want [1 2]", p.State().ISR)
		}
		c.isolate(3, false)
		pass(5 * time.Second)
		if len(p.State().ISR) != 3 {
			t.Errorf("the ISR is %v after the follower has returned", p.State().ISR)
		}
	})
}

func TestNewPartitionJoinsTheSession(t *testing.T) {
	idleCluster(t, func(c *cluster, topics []metadata.UUID) {
		sessions, reads, began := len(c.mentions()), c.reads.Load(), time.Now()
		c.mustProduce(c.on(1, c.topic("orders", 1, []int32{1, 2, 3})), AcksAll, "a")
		if took := time.Since(began); took >= 100*time.Millisecond {
			t.Errorf("the first record took %v of simulated time", took)
		}
		pass(time.Minute)
		delete(c.names, 0) // reports have no session
		if got := len(c.mentions()); got > sessions || c.reads.Load()-reads >= int64(2*len(topics)) {
			t.Errorf("a new partition cost %d sessions and %d reads", got-sessions, c.reads.Load()-reads)
		}
	})
}

// Whatever would change the result of a read makes the next fetch repeat it.
func TestChangesReachAnIdleConsumer(t *testing.T) {
	tests := []struct {
		name   string
		change func(p fixture)
		want   string
	}{
		{"nothing", func(fixture) {}, ""},
		{"a record", func(p fixture) { p.write(batchOf("b")) }, "NONE 0-2"},
		{"deleted records", func(p fixture) { _, err := p.DeleteRecords(p.t.Context(), 1); p.must(err) }, "NONE 1-1"},
		{"retention", func(p fixture) { pass(2 * time.Hour); p.chores.Retain(p.t.Context()) }, "NONE 1-1"},
		{"another leader", func(p fixture) { p.elect(metadata.NoLeader) }, "NOT_LEADER_OR_FOLLOWER 0-0"},
		{"a deleted topic", func(p fixture) { p.publish(metadata.RemoveTopicRecord{ID: p.key.topic}) }, "UNKNOWN_TOPIC_ID 0-0"},
		{"a failed disk", func(p fixture) { p.fail(errCut) }, "KAFKA_STORAGE_ERROR 0-0"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
				p.write(batchOf("a"))
				list := NewWatchlist()
				defer list.Add(nil).Remove()
				fetch := func() (got string) {
					defer list.Finish()
					for _, w := range list.Take() {
						r := readAt(1)
						r.Watched = w
						res := p.m.Fetch(t.Context(), FetchPlan{MaxBytes: 1 << 20, Watchlist: list, Parts: []FetchPart{{p.key.topic, 0, r}}})[0]
						_, err := readAll(res.Records)
						p.must(err)
						got = fmt.Sprintf("%v %d-%d", protocol.CodeOf(res.Err), res.LogStart, res.HighWatermark)
					}
					return got
				}
				fetch()
				tt.change(p)
				if got := fetch(); got != tt.want {
					t.Errorf("got %q, want %q", got, tt.want)
				}
			}, "retention.ms", "3600000")
		})
	}
}

func TestRemovedEntryLeavesItsPartition(t *testing.T) {
	asLeader(t, []int32{1}, func(t *testing.T, p fixture) {
		list := NewWatchlist()
		w := list.Add(nil)
		w.watch(&p.localReplica, false)
		w.Remove()
		if n, taken := p.subscribers.count.Load(), list.Take(); n != 0 || len(taken) != 0 {
			t.Errorf("%d subscribers and %d entries are left", n, len(taken))
		}
	})
}

func TestRecallReachesTheLatestFetch(t *testing.T) {
	r := recalls{by: map[int32]chan struct{}{}}
	r.recall(2)
	if early, other := r.listen(2), r.listen(3); len(early) != 1 || len(other) != 0 {
		t.Error("a recall that overtook its fetch was lost, or reached another follower's")
	}
	abandoned, latest := r.listen(3), r.listen(3)
	r.recall(3)
	if len(abandoned) != 0 || len(latest) != 1 {
		t.Error("an abandoned fetch has received the recall")
	}
}

// A follower of an older release abandons fetches, which keep waiting here beside those of its new session.
func TestAbandonedFetchDoesNotStandInForItsFollower(t *testing.T) {
	asLeader(t, []int32{1, 2}, func(t *testing.T, p fixture) {
		planOf := func(list *Watchlist) FetchPlan {
			plan := FetchPlan{MaxBytes: 1 << 20, Replica: true, ReplicaID: 2, Watchlist: list}
			plan.More = func() (parts []FetchPart, failed bool) {
				for _, w := range list.Take() {
					r := replicaAt(2, 0)
					r.Watched = w
					parts = append(parts, FetchPart{p.key.topic, 0, r})
				}
				return parts, false
			}
			plan.Parts, _ = plan.More()
			return plan
		}
		old, current := NewWatchlist(), NewWatchlist()
		abandoned := planOf(old)
		abandoned.MinBytes, abandoned.MaxWait = 1, time.Second
		go p.m.Fetch(t.Context(), abandoned)
		pass(time.Millisecond)
		current.Add(nil)
		for i := range 2 * p.m.cfg.ReplicaLagTimeMax / time.Second {
			p.m.Fetch(t.Context(), planOf(current))
			current.Finish()
			if i == 0 {
				old.Add(nil) // a change makes the abandoned fetch read the partition
			}
			pass(time.Second)
		}
		p.write(batchOf("a"))
		p.inSync.leader.reviewISR(time.Now())
		if p.inSync.leader.followers.Proposed() != nil {
			t.Errorf("the ISR %v is proposed although the follower has kept fetching", p.inSync.leader.followers.Proposed())
		}
	})
}
