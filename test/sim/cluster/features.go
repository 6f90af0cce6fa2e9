package cluster

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/sleep"
)

// feature is what else happens during an ordeal.
type feature struct {
	text     string
	delay    time.Duration // that it may add to an outage
	elects   bool          // it changes leaders itself
	restarts bool          // the roles are dealt again
	plan     func(*plan, *rand.Rand)
	run      func(ctx context.Context, p *patient, mended time.Time) // starts up to a second before the fault
	cue      func(ctx context.Context, p *patient)                   // the fault waits until it returns
}

var features = []feature{
	{text: "by itself"},
	{text: "beside a switch", delay: longestFreeze, elects: true, run: switchBackends},
	{text: "beside a drain", delay: 3 * time.Second, elects: true, plan: addObserver, run: drain},
	{text: "beside a move", delay: 3 * time.Second, elects: true, run: swapMechanisms},
	{text: "beside a share group", plan: func(p *plan, r *rand.Rand) { p.addShares(r) }},
	{text: "beside an observer", plan: addObserver},
	{text: "after a full stop", delay: 8 * time.Second, elects: true, restarts: true, run: stopAll},
}

func addObserver(p *plan, _ *rand.Rand) { p.guest = staysObserver }

// switchBackends begins a switch, which may have to wait for the ill node.
func switchBackends(ctx context.Context, p *patient, _ time.Time) {
	s := &switcher{client: p.newClient(ctx, "wisher")}
	p.expected = p.plan.backends[1]
	s.choose(ctx, p.expected)
}

// swapMechanisms gives each topic of the probes the mechanism of the other.
func swapMechanisms(ctx context.Context, p *patient, _ time.Time) {
	m := mover{p.loyalClient(ctx, "swapper", p.healthy)}
	for _, to := range [][2]string{{isrTopic, p.plan.backends[1].name}, {backendTopic, isr}} {
		m.insist(ctx, func(ctx context.Context) error { return m.set(ctx, kmsg.ConfigResourceTypeTopic, to[0], to[1]) })
		sleep.For(ctx, between(m.rand, 0, oneOf(m.rand, 100*time.Millisecond, 5*time.Second)))
	}
}

// stopAll ends all brokers just as the fault begins, so that they start with it.
func stopAll(ctx context.Context, p *patient, mended time.Time) {
	way := oneOf(p.seed.stream("full stop"), stopBroker, killBroker, cutPower)
	if !sleep.For(ctx, time.Until(mended.Add(-p.lasts))) {
		return
	}
	ended := map[*machine]*process{}
	for _, m := range p.machines {
		ended[m] = m.process.Load()
		p.strike(way, m, time.Second)
	}
	isAway := func(m *machine) bool { return m != p.ill && (m.process.Load() == ended[m] || !m.recovered.Load()) }
	for slices.ContainsFunc(p.machines, isAway) && sleep.For(ctx, 100*time.Millisecond) {
		p.restartedAt.Store(p.auditor.newest().Index)
	}
}

// drain moves the probes' replicas from the ill node to the guest. That must finish while the fault lasts.
func drain(ctx context.Context, p *patient, mended time.Time) {
	c, ill := p.loyalClient(ctx, "drainer", p.healthy), int32(p.ill.host)
	sleep.For(ctx, between(c.rand, 0, oneOf(c.rand, time.Second, 5*time.Second)))
	c.insist(ctx, func(ctx context.Context) error {
		return c.rearrange(ctx, []string{isrTopic, backendTopic}, func(replicas []int32) []int32 {
			replicas = slices.DeleteFunc(replicas, func(id int32) bool { return id == ill || id == guestHost })
			return append(replicas, guestHost)
		})
	})
	sleep.For(ctx, time.Until(mended))
	for _, name := range []string{isrTopic, backendTopic} {
		t, _ := c.auditor.newest().Topic(name)
		for i, each := range t.Partitions {
			if slices.Contains(each.Replicas, ill) {
				c.history.violate(majorityServes, anyPartition, "%s-%d has not been drained from %v: %+v", name, i, p.ill, *each)
			}
		}
	}
}

// prefer makes a machine the preferred leader of all partitions of some topics.
func (c *client) prefer(ctx context.Context, m *machine, topics ...string) error {
	return c.rearrange(ctx, topics, func([]int32) []int32 {
		return []int32{int32(m.host), int32(m.next().host), int32(m.next().next().host)}
	})
}

// rearrange reassigns all partitions of some topics. change may modify its argument.
func (c *client) rearrange(ctx context.Context, topics []string, change func(replicas []int32) []int32) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = 2000
	for _, name := range topics {
		t, ok := c.auditor.newest().Topic(name)
		if !ok {
			return fmt.Errorf("%s does not exist", name)
		}
		moved := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: name}
		for i, p := range t.Partitions {
			moved.Partitions = append(moved.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: int32(i), Replicas: change(slices.Clone(p.Replicas))})
		}
		req.Topics = append(req.Topics, moved)
	}
	c.trace.add(c.name, anyPartition, "reassigns %v", topics)
	resp, err := call[*kmsg.AlterPartitionAssignmentsResponse](ctx, c, c.anyBroker(), 0, req)
	err = cmp.Or(err, errorOf(resp.ErrorCode))
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, explained(p.ErrorCode, p.ErrorMessage))
		}
	}
	return err
}
