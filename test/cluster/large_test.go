//go:build integration && linux

package cluster

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

var largeBrokers = flag.Int("brokers", 50, "the number of brokers in TestLargeCluster, at least 30")

const (
	largeVoters = 3
	largeKilled = 10 // observers
	idleTime    = 5 * time.Second
)

// Fifty brokers, three of which vote, serve a topic that is spread over all of them. They survive the death of the
// metadata log's leader together with ten observers, and a switch of backends. The test prints the figures of
// docs/operations/sizing.md.
//
//test:long /etcd-raft
//test:stress /hashicorp-raft
//test:alone
func TestLargeCluster(t *testing.T) {
	for i, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: largeVoters, Kafka: map[string]any{
				"wal.size.bytes": 8 << 20, "wal.segment.bytes": 2 << 20, // fifty commit logs share one disk
				"broker.session.timeout.ms": 9000, "broker.heartbeat.interval.ms": 1000, // and fifty brokers may share two slow cores
			}})
			ctx := within(t, 3*time.Minute)
			voters, brokers := c.Nodes(), *largeBrokers
			alone := idleCosts(t, voters)[0]
			begun := time.Now()
			observers := grow(ctx, t, c, brokers-largeVoters, "observer")
			t.Logf("%d observers joined in %v", len(observers), time.Since(begun).Round(time.Millisecond))
			awaitQuorum(ctx, t, observers[0], largeVoters, len(observers))
			wantNoPlugin(t, observers...)
			idle := idleCosts(t, voters, observers)
			t.Logf("idle, per observer: on itself %s; on all members together %s", idle[1].per(len(observers)), idle[0].minus(alone).per(len(observers)))
			t.Logf("idle, per member: without observers %s; with them %s", alone.per(largeVoters), idle[0].per(largeVoters))
			printSpread(ctx, t, c)

			var dead []*lab.Node
			survivor := observers[0]
			spreadLoad(ctx, t, c, "killed", survivor, func(replicas [][]int32) {
				leader, err := c.AwaitController(ctx)
				must.NoError(t, err)
				dead = victims(t, leader, observers[1:], replicas)
				for _, n := range dead {
					must.NoError(t, n.Kill())
				}
				awaitQuorum(ctx, t, survivor, largeVoters, len(observers)-largeKilled)
			})
			must.NoError(t, lab.StartNodes(ctx, dead...))
			must.NoError(t, survivor.AwaitTopic(ctx, "killed", 3))

			spreadLoad(ctx, t, c, "switched", survivor, func([][]int32) {
				begun := time.Now()
				must.NoError(t, c.Switch(ctx, backends[1-i]))
				t.Logf("switched to %s in %v", backends[1-i], time.Since(begun).Round(time.Millisecond))
			})
			must.NoError(t, c.CreateTopic(ctx, survivor, "afterwards", 3, 3, nil))
			awaitQuorum(ctx, t, survivor, largeVoters, len(observers))
			wantNoPlugin(t, observers...)
		})
	}
}

// spreadLoad writes to a new topic on all brokers before, during and after event. Every partition must have taken all
// its records by the end. One copy is enough for that, because so many dead brokers share some partitions.
func spreadLoad(ctx context.Context, t *testing.T, c *lab.Cluster, topic string, via *lab.Node, event func(replicas [][]int32)) {
	t.Helper()
	partitions := len(c.Nodes())
	must.NoError(t, c.CreateTopic(ctx, via, topic, int32(partitions), 3, map[string]*string{"min.insync.replicas": new("1")}))
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), topic, int32(partitions), 200, 1)
	must.NoError(t, err)
	must.NoError(t, w.AwaitProgress(ctx, 4*partitions))
	event(wantSpread(ctx, t, c, topic))
	must.NoError(t, w.AwaitProgress(ctx, 4*partitions))
	must.NoError(t, w.Stop(ctx))
	must.NoError(t, w.Verify(ctx, via.Client))
	t.Logf("%s: %d records acknowledged, longest gap %v", topic, w.Acked(), w.LongestGap().Round(time.Millisecond))
}

// wantSpread checks that every broker leads a partition, and returns the partitions' replicas.
func wantSpread(ctx context.Context, t *testing.T, c *lab.Cluster, topic string) (replicas [][]int32) {
	t.Helper()
	client, err := lab.Client(c.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	topics, err := kadm.NewClient(client).ListTopics(ctx, topic)
	must.NoError(t, err)
	leaders := map[int32]bool{}
	for _, p := range topics[topic].Partitions {
		leaders[p.Replicas[0]], replicas = true, append(replicas, p.Replicas)
	}
	if len(leaders) != len(c.Nodes()) {
		t.Fatalf("%d of %d brokers are the first replica of a partition", len(leaders), len(c.Nodes()))
	}
	return replicas
}

// victims returns the leader and random observers, but never all replicas of a partition.
func victims(t *testing.T, leader *lab.Node, observers []*lab.Node, replicas [][]int32) []*lab.Node {
	t.Helper()
	dead := []*lab.Node{leader}
	for _, i := range rand.Perm(len(observers)) {
		more := append(slices.Clip(dead), observers[i])
		alive := func(id int32) bool {
			return !slices.ContainsFunc(more, func(n *lab.Node) bool { return n.ID == int(id) })
		}
		if !slices.ContainsFunc(replicas, func(ids []int32) bool { return !slices.ContainsFunc(ids, alive) }) {
			dead = more
		}
		if len(dead) > largeKilled {
			return dead
		}
	}
	t.Fatalf("only %d observers can die without taking a whole partition with them: %v", len(dead)-1, replicas)
	return nil
}

// printSpread prints the time from asking for a change until every broker shows it. The time that it takes to ask all
// brokers once is part of it, and is printed too.
func printSpread(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	const topic, rounds = "probe", 21
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 1, 1, nil))
	client, err := lab.Client(c.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	leader, err := c.AwaitController(ctx)
	must.NoError(t, err)
	_, err = kadm.NewClient(client).ListBrokers(ctx) // so that the client knows their ids
	must.NoError(t, err)
	var spread, asking []time.Duration
	for round := range rounds {
		value := strconv.Itoa(86_400_000 + round)
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic,
			Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: &value}},
		}}
		begun := time.Now()
		_, err := req.RequestWith(ctx, client.Broker(leader.ID))
		must.NoError(t, err)
		must.NoError(t, awaitRetention(ctx, client, c.Nodes(), topic, value))
		shown := time.Now()
		must.NoError(t, awaitRetention(ctx, client, c.Nodes(), topic, value))
		if round > 0 { // the first one opens the connections
			spread, asking = append(spread, shown.Sub(begun)), append(asking, time.Since(shown))
		}
	}
	slices.Sort(spread)
	slices.Sort(asking)
	const unit = 100 * time.Microsecond
	t.Logf("a change reaches all %d brokers in %v (median of %d; slowest %v), of which asking them takes %v",
		len(c.Nodes()), spread[len(spread)/2].Round(unit), len(spread), slices.Max(spread).Round(unit), asking[len(asking)/2].Round(unit))
}

// awaitRetention asks every node, without a pause, until it shows the value.
func awaitRetention(ctx context.Context, client *kgo.Client, nodes []*lab.Node, topic, value string) error {
	var g errgroup.Group
	for _, n := range nodes {
		g.Go(func() error {
			for {
				req := kmsg.NewPtrDescribeConfigsRequest()
				req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"retention.ms"}}}
				resp, err := req.RequestWith(ctx, client.Broker(n.ID))
				if err != nil {
					return fmt.Errorf("ask node %d for retention.ms: %w", n.ID, err)
				}
				if configs := resp.Resources[0].Configs; len(configs) == 1 && *configs[0].Value == value {
					return nil
				}
			}
		})
	}
	return g.Wait()
}

// cost is what some nodes and their plugins use together.
type cost struct {
	cpu   time.Duration // in total, or per second of idle time
	kib   int64         // anonymous memory; the executable's pages are shared
	files int64
}

func (c cost) minus(other cost) cost {
	return cost{c.cpu - other.cpu, c.kib - other.kib, c.files - other.files}
}

func (c cost) per(nodes int) string {
	n := float64(nodes)
	return fmt.Sprintf("%.2f%% of a core, %.2f MiB, %.1f open files", 100*c.cpu.Seconds()/n, float64(c.kib)/1024/n, float64(c.files)/n)
}

// idleCosts measures groups of nodes while the test does nothing.
func idleCosts(t *testing.T, groups ...[]*lab.Node) (costs []cost) {
	t.Helper()
	for _, nodes := range groups {
		costs = append(costs, costOf(t, nodes))
	}
	begun := time.Now()
	time.Sleep(idleTime)
	for i, nodes := range groups {
		now := costOf(t, nodes)
		now.cpu = time.Duration(float64(now.cpu-costs[i].cpu) / time.Since(begun).Seconds())
		costs[i] = now
	}
	return costs
}

func costOf(t *testing.T, nodes []*lab.Node) (c cost) {
	t.Helper()
	for _, n := range nodes {
		plugins, err := n.PluginPIDs()
		must.NoError(t, err)
		for _, pid := range append(plugins, n.PID()) {
			proc := fmt.Sprint("/proc/", pid)
			threads, err := filepath.Glob(proc + "/task/*/schedstat") // in nanoseconds; stat has only ticks
			must.NoError(t, err)
			for _, thread := range threads {
				c.cpu += time.Duration(numberAfter(t, thread, ""))
			}
			files, err := os.ReadDir(proc + "/fd")
			must.NoError(t, err)
			c.kib, c.files = c.kib+numberAfter(t, proc+"/status", "RssAnon:"), c.files+int64(len(files))
		}
	}
	return c
}

// numberAfter returns the first number after label in a file, or 0 if its thread has ended.
func numberAfter(t *testing.T, path, label string) (number int64) {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(content), label)
	_, err = fmt.Sscan(rest, &number)
	must.NoError(t, err)
	return number
}
