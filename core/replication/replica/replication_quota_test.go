package replica

import (
	"testing"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestQuota(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	q := &quota{}
	q.set(1000)
	steps := []struct {
		name string
		at   time.Duration
		sent int
		want int
	}{
		{name: "a second is saved up", want: 1000},
		{name: "a large batch is paid for later", sent: 3000, want: 0},
		{name: "nothing is sent while in debt", at: 1999 * time.Millisecond, want: 0},
		{name: "credit accrues once the debt is paid", at: 2500 * time.Millisecond, want: 500},
		{name: "no more than a second is saved up", at: time.Minute, want: 1000},
	}
	for _, s := range steps {
		now := start.Add(s.at)
		q.count(s.sent, now)
		if got := q.left(now); got != s.want {
			t.Errorf("%s: %d bytes are left, want %d", s.name, got, s.want)
		}
	}
	q.count(1<<30, start.Add(time.Minute))
	q.set(2000)
	if got := q.left(start.Add(time.Minute)); got != 2000 {
		t.Errorf("after a rate change: %d bytes are left, want 2000", got)
	}
	q.set(0)
	if got := q.left(start.Add(time.Hour)); got != 0 {
		t.Errorf("at rate 0: %d bytes are left, want 0", got)
	}
}

func TestThrottledLists(t *testing.T) {
	for _, tt := range []struct {
		value string
		want  []bool // partitions 0, 1 and 2 of broker 7
	}{
		{"", []bool{false, false, false}},
		{"*", []bool{true, true, true}},
		{"0:7,1:8, 2:7", []bool{true, false, true}},
		{"7:0", []bool{false, false, false}},
	} {
		got := parseThrottled(tt.value, 7)
		for n, want := range tt.want {
			if got.has(int32(n)) != want {
				t.Errorf("%q: partition %d throttled: %v", tt.value, n, !want)
			}
		}
	}
}

// A rate of 0 on either side stops a throttled replica and no other. A new rate applies immediately.
func TestThrottledReplicaWaits(t *testing.T) {
	for _, side := range []string{"leader", "follower"} {
		t.Run(side, func(t *testing.T) {
			c := testCluster(t, 3, func(cfg *Config) { cfg.ReplicaLagTimeMax = time.Hour })
			other := c.topic("other", 1, []int32{1, 2, 3})
			moved := metadata.UUID{2}
			rate := func(bytes string) {
				c.commit(metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: side + ".replication.throttled.rate", Value: &bytes})
			}
			rate("0") // before the topic exists: a follower does not withdraw a fetch that it has prepared
			c.isolate(3, true)
			c.commit(
				metadata.TopicRecord{Name: "moved", ID: moved},
				metadata.PartitionRecord{TopicID: moved, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}, Leader: 1},
				metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.TopicResource, Name: "moved"}, Name: side + ".replication.throttled.replicas", Value: new("0:1,0:2,0:3")},
			)
			c.mustProduce(c.on(1, moved), AcksAll, "a") // broker 2 is in sync: it is not held back
			c.isolate(3, false)
			c.mustProduce(c.on(1, other), AcksAll, "b") // broker 3 replicates the unthrottled topic
			c.mustProduce(c.on(1, other), AcksAll, "c") // and has had an answer for every partition
			c.mustProduce(c.on(1, moved), AcksAll, "d")
			if end := c.on(3, moved).log.End(); end != 0 {
				t.Errorf("the throttled replica has %d records", end)
			}
			rate("1000000")
			c.awaitISR(moved, 1, 2, 3)
			c.awaitMark(3, moved, 2)
		})
	}
}

func TestThrottledFollowerWaitsOnlyWhileItLacksCommittedRecords(t *testing.T) {
	for mark, want := range []bool{false, false, true} {
		asFollower(t, func(t *testing.T, p fixture) {
			p.setISR(2)
			p.m.quotas.copied.set(1)
			newFetcher(p.m.following, 2).apply(map[*followerRole]position{&p.inSync.follower: p.position()}, wholeResponse(p.response(1, int64(mark))))
			if got := p.inSync.follower.awaitsQuota(time.Now()); got != want {
				t.Errorf("with 1 record and %d committed: held back is %v", mark, got)
			}
		}, "follower.replication.throttled.replicas", "*")
	}
}

func TestIdlePartitionLeavesTheSessionWhenItsQuotaEnds(t *testing.T) {
	asFollower(t, func(t *testing.T, p fixture) {
		p.setISR(2)
		f := p.inSync.follower.fetcher.Load()
		for _, rate := range []int64{1000, 0} {
			p.m.quotas.copied.set(rate)
			f.prepare(time.Now())
			if len(f.session.positions) != int(min(rate, 1)) {
				t.Errorf("at %d bytes/s, the session has %d partitions", rate, len(f.session.positions))
			}
		}
	}, "follower.replication.throttled.replicas", "*")
}

// The rate of reassignments holds back a replica that is being added, on either side, and no replica that is only behind.
func TestAddedReplicaWaitsForTheReassignmentRate(t *testing.T) {
	for _, side := range []string{"leader", "follower"} {
		t.Run(side, func(t *testing.T) {
			c := testCluster(t, 3, func(cfg *Config) { cfg.ReplicaLagTimeMax = time.Hour })
			behind, moved := metadata.UUID{1}, metadata.UUID{2}
			rate := metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "reassignment.throttled.rate", Value: new("1")}
			c.commit(rate)
			inDebt := &c.nodes[1].manager().quotas.sentAdded
			if side == "follower" {
				inDebt = &c.nodes[3].manager().quotas.copiedAdded
			}
			inDebt.count(3600, time.Now()) // before the topic exists: a follower does not withdraw a fetch that it has prepared
			c.isolate(3, true)
			c.commit(
				metadata.TopicRecord{Name: "behind", ID: behind},
				metadata.PartitionRecord{TopicID: behind, Replicas: []int32{1, 2, 3}, ISR: []int32{1, 2}, Leader: 1},
				metadata.TopicRecord{Name: "moved", ID: moved},
				metadata.PartitionRecord{TopicID: moved, Replicas: []int32{1, 2, 3}, Adding: []int32{3}, ISR: []int32{1, 2}, Leader: 1},
			)
			c.mustProduce(c.on(1, moved), AcksAll, "a")
			c.mustProduce(c.on(1, behind), AcksAll, "b")
			c.isolate(3, false)
			c.awaitISR(behind, 1, 2, 3)
			c.mustProduce(c.on(1, behind), AcksAll, "c") // broker 3 has had an answer for every partition
			if end := c.on(3, moved).log.End(); end != 0 {
				t.Errorf("the added replica has %d records", end)
			}
			rate.Value = nil
			c.commit(rate)
			c.awaitMark(3, moved, 1)
		})
	}
}
