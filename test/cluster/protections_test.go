//go:build integration

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// These tests check that sidelining, stepping down and eligible replicas do no more harm than the fault.

const (
	isSidelined = "\nquorate_broker_sidelined 1"
	// narrowLink lets a follower copy about 80 records of writeLarge a second.
	narrowLink = 25 * time.Millisecond
)

// startTrio starts three nodes on the first backend, and returns the controller last.
func startTrio(t *testing.T, opts lab.Options) (_ context.Context, _ tally, a, b, controller *lab.Node) {
	t.Helper()
	t.Parallel()
	opts.Backend, opts.Nodes = backends[0], 3
	c, ctx := tally{start(t, opts), t, map[string]int{}}, within(t, time.Minute)
	controller, err := c.AwaitController(ctx)
	must.NoError(t, err)
	return ctx, c, controller.Others()[0], controller.Others()[1], controller
}

func (c tally) slowDisk(n *lab.Node, d time.Duration) {
	c.t.Helper()
	if err := n.SlowDisk(d); err != nil {
		c.t.Skipf("SKIPPED, and so not tested: a slow disk: %v", err)
	}
}

func (c tally) leaderAckClient(n *lab.Node) *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(n.Client), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MetadataMinAge(100*time.Millisecond))
	must.NoError(c.t, err)
	c.t.Cleanup(client.Close)
	return client
}

// writeLarge adds records of 16 KiB with acks=1.
func (c tally) writeLarge(ctx context.Context, leader *lab.Node, topic string, added int) {
	c.t.Helper()
	var records []*kgo.Record
	for n := range added {
		records = append(records, &kgo.Record{Topic: topic, Key: make([]byte, 16<<10), Value: fmt.Append(nil, topic, c.written[topic]+n)})
	}
	c.written[topic] += added
	must.NoError(c.t, c.leaderAckClient(leader).ProduceSync(ctx, records...).FirstErr())
}

// keepSyncing writes to a topic that only n has, so that a slow disk shows as a stall.
func (c tally) keepSyncing(ctx context.Context, n *lab.Node) {
	must.NoError(c.t, c.CreateTopicOn(ctx, "busy", 1, n))
	client, ended := c.leaderAckClient(n), make(chan struct{})
	c.t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-tick {
			client.TryProduce(ctx, &kgo.Record{Topic: "busy"}, nil)
		}
	}()
}

func (c tally) awaitISR(ctx context.Context, asked *lab.Node, size int, topics ...string) {
	c.t.Helper()
	must.NoError(c.t, asked.AwaitPartitions(ctx, fmt.Sprint("with an ISR of ", size), func(p lab.Partition) bool { return len(p.ISR) == size }, topics...))
}

//test:gate /returning
//test:long
func TestSlowLeaderKeepsItsRecords(t *testing.T) {
	t.Parallel()
	for name, records := range map[string]int{"returning-followers": 1200, "followers-in-sync": 440} {
		t.Run(name, func(t *testing.T) {
			ctx, c, leader, b, controller := startTrio(t, lab.Options{Proxies: true, Gated: true, Kafka: map[string]any{
				"broker.stall.timeout.ms": 3000, "replica.fetch.max.bytes": 1 << 20,
				"broker.session.timeout.ms": 4000, // on a busy machine, a leader that seems dead may lose these records
			}})
			c.create(ctx, "orders", lab.ISR, leader, b, controller)
			c.write(ctx)
			c.keepSyncing(ctx, leader)
			if name == "returning-followers" {
				for _, n := range []*lab.Node{b, controller} {
					c.stopEach(ctx, n)
					must.NoError(t, c.Isolate(n.ID, lab.Refused)) // behind a proxy, a stopped node would seem silent
				}
				c.writeLarge(ctx, leader, "orders", records)
				must.NoError(t, c.Heal())
				c.SlowLinks(leader.ID, narrowLink)
				must.NoError(t, lab.StartNodes(ctx, b, controller))
			} else {
				c.SlowLinks(leader.ID, narrowLink)
				c.writeLarge(ctx, leader, "orders", records)
			}
			c.slowDisk(leader, 1200*time.Millisecond)
			must.NoError(t, b.AwaitPartitions(ctx, "with another leader", func(p lab.Partition) bool { return hasLeader(p) && int(p.Leader) != leader.ID }, "orders"))
			c.slowDisk(leader, 0)
			c.verify(ctx)
		})
	}
}

// The slow node learns of its successor only after several syncs, which take longer than a session.
//
//test:long
func TestSlowControllerKeepsItsRecords(t *testing.T) {
	t.Parallel()
	withTally(t, lab.Options{Nodes: 3, Proxies: true, Gated: true, Kafka: map[string]any{"replica.fetch.max.bytes": 1 << 20}}, func(ctx context.Context, t *testing.T, c tally) {
		slow, err := c.AwaitController(ctx)
		must.NoError(t, err)
		others := slow.Others()
		c.create(ctx, "orders", lab.ISR, slow, others[0], others[1])
		c.write(ctx)
		c.keepSyncing(ctx, slow)
		c.SlowLinks(slow.ID, narrowLink)
		c.writeLarge(ctx, slow, "orders", 750)
		c.slowDisk(slow, 2*time.Second)
		must.NoError(t, others[0].AwaitPartitions(ctx, "with another leader", func(p lab.Partition) bool { return hasLeader(p) && int(p.Leader) != slow.ID }, "orders"))
		c.slowDisk(slow, 0)
		c.verify(ctx)
	})
}

func TestStoppedLeaderKeepsItsRecords(t *testing.T) {
	ctx, c, a, b, _ := startTrio(t, lab.Options{Proxies: true})
	c.create(ctx, "orders", lab.ISR, a, b)
	c.write(ctx)

	// A follower in sync gets the time to catch up.
	c.SlowLinks(a.ID, narrowLink)
	c.writeLarge(ctx, a, "orders", 80)
	c.stopEach(ctx, a)
	must.NoError(t, c.Heal())
	must.NoError(t, lab.StartNodes(ctx, a))
	c.awaitISR(ctx, b, 2, "orders")
	c.verify(ctx)

	// One that was away leads without the records, which are set aside.
	replicated := c.written["orders"]
	c.stopEach(ctx, a)
	c.writeLarge(ctx, b, "orders", 10)
	c.stopEach(ctx, b)
	must.NoError(t, lab.StartNodes(ctx, a))
	c.awaitLeader(ctx, int32(a.ID), "orders")
	must.NoError(t, lab.StartNodes(ctx, b))
	c.awaitISR(ctx, a, 2, "orders")
	entry := c.wantAside(ctx, b, "orders", replicated)
	if health := c.operate(ctx, "cluster", "health", "--wait", "--timeout", "2m"); !strings.Contains(health, "has set aside") {
		t.Errorf("health does not warn:\n%s", health)
	}
	c.operate(ctx, "aside", "read", entry, "--produce", "orders")
	c.verify(ctx)
}

//test:gate /3-nodes/etcd-raft
//test:long
func TestSlowControllerStaysWithoutASuccessor(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{2, 3} {
		t.Run(fmt.Sprint(nodes, "-nodes"), func(t *testing.T) {
			t.Parallel()
			withTally(t, lab.Options{Nodes: nodes, Gated: true}, func(ctx context.Context, t *testing.T, c tally) {
				slow, err := c.AwaitController(ctx)
				must.NoError(t, err)
				others := slow.Others()
				c.create(ctx, "plain", lab.ISR, slow, others[0])
				if nodes == 3 {
					c.create(ctx, "carried", c.Backend, slow, others[0], others[1])
					c.awaitLeader(ctx, int32(slow.ID), "carried")
				}
				c.keepSyncing(ctx, slow)
				c.stopEach(ctx, others[1:]...)
				c.slowDisk(slow, 1500*time.Millisecond)
				awaitPage(ctx, t, "/metrics", isSidelined, slow)
				c.configure(ctx, "plain", "retention.ms", "-1")
				c.write(ctx)
				must.NoError(t, others[0].AwaitReady(ctx))
				c.slowDisk(slow, 0)
				c.verify(ctx)
			})
		})
	}
}

// The metadata keeps changing for longer than any timer that watches commits. An operator cannot end the term either.
//
//test:long
func TestSlowControllerKeepsServing(t *testing.T) {
	t.Parallel()
	withTally(t, lab.Options{Nodes: 3, Gated: true}, func(ctx context.Context, t *testing.T, c tally) {
		slow, err := c.AwaitController(ctx)
		must.NoError(t, err)
		follower, stopped := slow.Others()[0], slow.Others()[1]
		c.create(ctx, "plain", lab.ISR, slow, follower)
		c.stopEach(ctx, stopped)
		before, err := slow.Consensus(ctx)
		must.NoError(t, err)
		c.keepSyncing(ctx, slow)
		c.slowDisk(slow, 1500*time.Millisecond)
		for n := range 24 { // each takes a sync
			c.configure(ctx, "plain", "retention.bytes", fmt.Sprint(1<<30+n))
		}
		awaitPage(ctx, t, "/metrics", isSidelined, slow)
		c.slowDisk(slow, 3*time.Second) // any other sidelined broker would hang up sooner
		c.configureOn(ctx, slow, "plain", "retention.bytes", "-1")
		c.slowDisk(slow, 1500*time.Millisecond)
		says(ctx, t, c.Cluster, false, "start the voters that are down", "consensus", "transfer-leader")
		if after, err := slow.Consensus(ctx); err != nil || after.Replica.Term != before.Replica.Term {
			t.Fatalf("the term went from %d to %d: %v", before.Replica.Term, after.Replica.Term, err)
		}
		must.NoError(t, follower.AwaitReady(ctx))

		must.NoError(t, stopped.Start())
		must.NoError(t, lab.Await(ctx, "a successor", func(ctx context.Context) (bool, string) {
			id, err := c.Controller(ctx, follower)
			return err == nil && id != slow.ID, fmt.Sprint(id, err)
		}))
		c.slowDisk(slow, 0)
		c.wantUsable(ctx)
	})
}

// configureOn is like configure, but asks only this node, and only once.
func (c tally) configureOn(ctx context.Context, n *lab.Node, topic, key, value string) {
	c.t.Helper()
	client, err := lab.Client(n.Client)
	must.NoError(c.t, err)
	defer client.Close()
	req := &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}},
	}}}
	resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
	must.NoError(c.t, err)
	must.NoError(c.t, kerr.ErrorForCode(resp.Resources[0].ErrorCode))
}

// Three stalls make the probation outlast the rest of the test.
func TestProbationCostsNoCopy(t *testing.T) {
	ctx, c, leader, follower, controller := startTrio(t, lab.Options{Gated: true, Kafka: map[string]any{"min.insync.replicas": 1, "broker.stall.timeout.ms": 2000}})
	c.create(ctx, "two", lab.ISR, leader, follower)
	c.create(ctx, "three", lab.ISR, leader, follower, controller)
	c.keepSyncing(ctx, follower)
	for range 3 {
		awaitPage(ctx, t, "/metrics", "quorate_broker_sidelined 0", follower)
		c.awaitISR(ctx, leader, 3, "three")
		c.slowDisk(follower, time.Second)
		c.awaitISR(ctx, leader, 2, "three")
		awaitPage(ctx, t, "/metrics", isSidelined, follower)
		c.awaitISR(ctx, leader, 2, "two")
		c.slowDisk(follower, 0)
	}
	c.write(ctx)
	c.awaitISR(ctx, leader, 3, "three")
	must.NoError(t, leader.Kill())
	c.awaitLeader(ctx, int32(follower.ID), "two")
	c.verify(ctx)
}

//test:long
func TestNodeReturnsOverALongerRoute(t *testing.T) {
	ctx, c, far, _, controller := startTrio(t, lab.Options{Proxies: true})
	c.create(ctx, "orders", lab.ISR, c.Nodes()...)
	c.write(ctx)
	c.SlowLinks(far.ID, 240*time.Millisecond)
	c.awaitLog(ctx, controller, "lose packets")
	c.awaitLog(ctx, controller, "broker reinstated")
	must.NoError(t, far.AwaitReady(ctx))
	c.awaitISR(ctx, controller, 3, "orders")
}

// A node cannot tell silent peers from a cluster that carries on without it, so only an operator reads from it.
//
//test:long
func TestSurvivorAmongSilentPeers(t *testing.T) {
	ctx, c, survivor, b, controller := startTrio(t, lab.Options{Proxies: true})
	c.create(ctx, "orders", lab.ISR, survivor, b, controller)
	c.write(ctx)
	must.NoError(t, c.Isolate(survivor.ID, lab.Frozen))
	must.NoError(t, b.End())
	must.NoError(t, controller.End())
	awaitPage(ctx, t, "/metrics", "\nquorate_cluster_lost 1", survivor)
	if out := c.operate(ctx, "consume", "orders", "-o", "start", "-e"); strings.Count(out, "orders") != 100 {
		t.Errorf("consume prints %q, want 100 records", out)
	}
	must.NoError(t, c.Isolate(survivor.ID, lab.Refused))
	c.verify(ctx)
}

// Without its follower, a leader that has crashed does not know how much was committed since its last checkpoint.
//
//test:long
func TestLoneLeaderServesAllWithALowerMinimum(t *testing.T) {
	ctx, c, leader, follower, third := startTrio(t, lab.Options{Kafka: map[string]any{"replica.high.watermark.checkpoint.interval.ms": 3600000}})
	c.create(ctx, "orders", lab.ISR, leader, follower)
	c.write(ctx)
	endNodes(ctx, t, c.Cluster)
	must.NoError(t, lab.StartNodes(ctx, leader, third))
	c.electUnclean(ctx, leader, "orders")
	c.configure(ctx, "orders", "min.insync.replicas", "1")
	c.verify(ctx)
}

//test:long
func TestExpiredReplicaIsNotSetAside(t *testing.T) {
	ctx, c, leader, late, third := startTrio(t, lab.Options{Kafka: map[string]any{"log.retention.check.interval.ms": 500}})
	c.create(ctx, "orders", lab.ISR, leader, late)
	c.write(ctx)
	endNodes(ctx, t, c.Cluster)
	must.NoError(t, lab.StartNodes(ctx, leader, third))
	c.electUnclean(ctx, leader, "orders")
	c.configure(ctx, "orders", "min.insync.replicas", "1")
	c.configure(ctx, "orders", "retention.ms", "1000")
	client := c.leaderAckClient(leader)
	must.NoError(t, lab.Await(ctx, "the records to expire", func(ctx context.Context) (bool, string) {
		starts, err := kadm.NewClient(client).ListStartOffsets(ctx, "orders")
		return err == nil && starts["orders"][0].Offset == 100, fmt.Sprint(starts, err)
	}))
	must.NoError(t, lab.StartNodes(ctx, late))
	c.awaitISR(ctx, leader, 2, "orders")
	if entries := c.asideOn(ctx, late); len(entries) > 0 {
		t.Errorf("set aside: %+v", entries)
	}
}

// A writer with acks=1 stays ahead of the followers while the partition moves off its leader.
//
//test:long
func TestReassignedLeaderKeepsItsRecords(t *testing.T) {
	ctx, c, leader, b, third := startTrio(t, lab.Options{Proxies: true, Kafka: map[string]any{"min.insync.replicas": 1}})
	c.create(ctx, "one", lab.ISR, leader)
	c.create(ctx, "two", lab.ISR, leader, b)
	c.SlowLinks(leader.ID, narrowLink)
	client, acknowledged := c.leaderAckClient(leader), map[string][]string{}
	writing, stop := context.WithCancel(ctx)
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for n := 0; writing.Err() == nil; n++ {
			value := fmt.Appendf(nil, "<%d>", n)
			for _, r := range client.ProduceSync(ctx, &kgo.Record{Topic: "one", Value: value}, &kgo.Record{Topic: "two", Value: value}) {
				if r.Err == nil {
					acknowledged[r.Record.Topic] = append(acknowledged[r.Record.Topic], string(value))
				}
			}
		}
	})
	c.operate(ctx, "topic", "reassign", "--from", fmt.Sprint(leader.ID), "--to", fmt.Sprint(third.ID), "--wait")
	stop()
	writer.Wait()
	for topic := range c.written {
		must.NoError(t, lab.Await(ctx, "the acknowledged records of "+topic, func(ctx context.Context) (bool, string) {
			records, err := lab.ReadPartition(ctx, c.live(), topic, 0)
			found := map[string]bool{}
			for _, r := range records {
				found[string(r.Value)] = true
			}
			missing := slices.DeleteFunc(slices.Clone(acknowledged[topic]), func(value string) bool { return found[value] })
			return len(records) > 0 && len(missing) == 0, fmt.Sprint(len(missing), " are missing: ", err)
		}))
	}
}
