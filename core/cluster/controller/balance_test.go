package controller

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/slow"
)

func TestReturnLeaders(t *testing.T) {
	reassigned := on(2, []int32{2, 1}, 3, 2, 1)
	reassigned.Adding = []int32{3}
	r := testRound(image(t, append(append(brokerRecords(4), topicRecords("orders", orders,
		on(2, []int32{2, 1}, 1, 2),           // 0: moves back
		on(1, []int32{1, 2}, 1, 2),           // 1: already has its preferred leader
		on(2, []int32{2}, 1, 2),              // 2: broker 1 is not in sync
		on(2, []int32{2, 4}, 4, 2),           // 3: broker 4 is fenced
		on(metadata.NoLeader, []int32{4}, 4), // 4: no replica is alive
		reassigned,                           // 5: the new replica is catching up
		on(3, []int32{1, 2, 3}, 1, 2, 3),     // 6: moves back
	)...), fence(4))...))
	back := func(partition int32) metadata.Record {
		return metadata.PartitionChangeRecord{TopicID: orders, Partition: partition, Leader: new(int32(1))}
	}
	if n := r.elector.returnLeaders(10, new(probations).trusts); n != 2 {
		t.Errorf("got %d leaderships returned, want 2", n)
	}
	wantRecords(t, r, back(0), back(6))
	if n := r.elector.returnLeaders(10, new(probations).trusts); n != 0 {
		t.Errorf("got %d leaderships returned the second time, want 0", n)
	}
}

func TestReturnLeadersInBatches(t *testing.T) {
	r := testRound(image(t, append(brokerRecords(2), topicRecords("orders", orders, slices.Repeat([]metadata.PartitionRecord{on(2, []int32{1, 2}, 1, 2)}, 5)...)...)...))
	for n, want := range []int{2, 2, 1, 0} {
		if got := r.elector.returnLeaders(2, new(probations).trusts); got != want {
			t.Errorf("batch %d has %d leaderships, want %d", n, got, want)
		}
	}
}

// After a full batch, the next is due as soon as every live broker has applied it. After a partial
// batch, it is due one interval later.
func TestBalanceDue(t *testing.T) {
	img := image(t, append(brokerRecords(3), fence(3))...)
	live := newLiveness(testConfig(1), epoch0)
	b := newBalance(time.Minute, epoch0)
	steps := []struct {
		name string
		do   func()
		at   time.Duration
		want bool
	}{
		{name: "before the interval", at: time.Minute - 1},
		{name: "after it", at: time.Minute, want: true},
		{name: "a full batch that broker 2 has not applied", at: time.Minute, do: func() {
			b.returned(maxReturned, epoch0.Add(time.Minute))
			b.behind = 9
			live.apply(1, 9)
			live.apply(2, 8)
		}},
		{name: "applied by all but the fenced one", at: time.Minute, do: func() { live.apply(2, 9) }, want: true},
		{name: "the last batch", at: 2*time.Minute - 1, do: func() { b.returned(3, epoch0.Add(time.Minute)) }},
		{name: "the next interval", at: 2 * time.Minute, want: true},
		{name: "switched off", at: time.Hour, do: func() { b = newBalance(0, epoch0) }},
	}
	for _, s := range steps {
		if s.do != nil {
			s.do()
		}
		if got := b.due(img, live, epoch0.Add(s.at)); got != s.want {
			t.Errorf("%s: due = %v, want %v", s.name, got, s.want)
		}
	}
}

// TestLeadershipReturns restarts a broker and waits for its leaderships.
func TestLeadershipReturns(t *testing.T) {
	slow.Test(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		c.log.Elect(1, 1)
		c.awaitUnfenced()
		c.node[1].mustCreate("orders", 6, 3)
		c.kill(3)
		c.eventually("broker 3 leads nothing", time.Second, func() bool { return c.led("orders", 3) == 0 })
		c.start(3)
		c.awaitUnfenced()
		for p := range 6 {
			c.rejoin("orders", p)
		}
		if n := c.led("orders", 3); n != 0 {
			t.Fatalf("broker 3 leads %d partitions right after its restart, want 0", n)
		}
		interval := c.node[1].controller.cfg.LeaderBalanceInterval
		c.eventually("every partition is led by its first replica", interval+time.Second, func() bool {
			for p := range 6 {
				if got := c.node[2].partition("orders", p); got.Leader != got.Replicas[0] {
					return false
				}
			}
			return true
		})
		before := len(c.log.Entries())
		time.Sleep(2 * interval)
		if after := len(c.log.Entries()); after != before {
			t.Errorf("got %d new entries in a balanced cluster, want 0", after-before)
		}
	})
}

// led returns how many partitions of a topic a broker leads.
func (c *cluster) led(topic string, broker int32) (n int) {
	t, _ := c.node[1].images.Current().Topic(topic)
	for _, p := range t.Partitions {
		if p.Leader == broker {
			n++
		}
	}
	return n
}

// rejoin makes a partition's leader add every replica to the ISR.
func (c *cluster) rejoin(topic string, partition int) {
	c.t.Helper()
	t, _ := c.node[1].images.Current().Topic(topic)
	p := t.Partitions[partition]
	leader := c.node[p.Leader]
	requested := kmsg.NewAlterPartitionRequestTopicPartition()
	requested.Partition, requested.LeaderEpoch, requested.PartitionEpoch = int32(partition), p.LeaderEpoch, p.PartitionEpoch
	for _, id := range p.Replicas {
		m := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
		m.BrokerID, m.BrokerEpoch = id, c.node[id].registration.Epoch()
		requested.NewEpochISR = append(requested.NewEpochISR, m)
	}
	req := kmsg.NewPtrAlterPartitionRequest()
	req.SetVersion(3)
	req.BrokerID, req.BrokerEpoch = leader.id, leader.registration.Epoch()
	req.Topics = []kmsg.AlterPartitionRequestTopic{{TopicID: t.ID, Partitions: []kmsg.AlterPartitionRequestTopicPartition{requested}}}
	resp, err := leader.client.Do(c.t.Context(), req)
	if err != nil || code(resp.(*kmsg.AlterPartitionResponse).Topics[0].Partitions[0].ErrorCode) != 0 {
		c.t.Fatalf("rejoin %s-%d: %+v, %v", topic, partition, resp, err)
	}
}

func TestOnlyReturnedLeadershipsDelayTheNextBatch(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.node[1]
		for returned, want := range map[int]uint64{0: 0, 1: n.images.Current().Index} {
			active := &term{c: n.controller, inFlight: &round{returned: returned}}
			active.finishRound(flight{})
			if got := active.balance.behind; got != want {
				t.Errorf("after returning %d leaderships, the next batch waits for index %d, want %d", returned, got, want)
			}
		}
	})
}
