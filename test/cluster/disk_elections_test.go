//go:build integration

package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// awaitCandidates waits until DescribeTopicPartitions shows an ISR of some size, and an ELR.
func (c tally) awaitCandidates(ctx context.Context, topic string, isr int, elr ...int32) {
	c.t.Helper()
	client, err := lab.Client(c.live()...)
	must.NoError(c.t, err)
	defer client.Close()
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	req.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: topic}}
	must.NoError(c.t, lab.Await(ctx, fmt.Sprintf("an ISR of %d and the ELR %v", isr, elr), func(ctx context.Context) (bool, string) {
		resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
		if err != nil || len(resp.Topics[0].Partitions) == 0 {
			return false, fmt.Sprint(err)
		}
		p := resp.Topics[0].Partitions[0]
		return len(p.ISR) == isr && slices.Equal(p.EligibleLeaderReplicas, elr), fmt.Sprint(p.ISR, p.EligibleLeaderReplicas)
	}))
}

// leaveLastInSync stops the nodes in turn, so that node 1 lacks records and node 3 is alone in every ISR.
func (c tally) leaveLastInSync(ctx context.Context, topic string, elr ...int32) {
	c.t.Helper()
	must.NoError(c.t, c.Node(1).Stop(ctx))
	must.NoError(c.t, c.Node(2).AwaitPartitions(ctx, "in-sync replicas", func(p lab.Partition) bool { return p.Now == lab.ISR }, topic))
	c.write(ctx)
	must.NoError(c.t, c.Node(2).Stop(ctx))
	c.awaitCandidates(ctx, topic, 1, elr...)
	must.NoError(c.t, c.Node(3).Kill())
}

func TestDiskReplicaThatLostRecordsDoesNotLead(t *testing.T) {
	for _, sync := range []string{"always", "interval"} {
		t.Run(sync, func(t *testing.T) {
			withTally(t, lab.Options{Nodes: 3, Kafka: map[string]any{"wal.sync": sync}}, func(ctx context.Context, t *testing.T, c tally) {
				last, copies := c.Node(3), t.TempDir()
				for _, topic := range []string{"moved", "older"} {
					c.create(ctx, topic, lab.ISR, last, c.Node(1), c.Node(2))
				}
				c.write(ctx)
				must.NoError(t, last.Stop(ctx))
				must.NoError(t, os.CopyFS(copies, os.DirFS(filepath.Join(last.DataDir(), "older-0"))))
				must.NoError(t, lab.StartNodes(ctx, last))
				awaitReplicated(ctx, t, c.Cluster, "moved", "older")
				c.leaveLastInSync(ctx, "moved", 2)
				for _, dir := range []string{"moved-0", "older-0"} {
					must.NoError(t, os.RemoveAll(filepath.Join(last.DataDir(), dir)))
				}
				must.NoError(t, os.CopyFS(filepath.Join(last.DataDir(), "older-0"), os.DirFS(copies)))

				must.NoError(t, lab.StartNodes(ctx, last, c.Node(1), c.Node(2)))
				c.write(ctx)
				awaitReplicated(ctx, t, c.Cluster, "moved", "older")
				c.verify(ctx)
			})
		})
	}
}

func TestDiskEligibleReplicaLeadsByItself(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, TopicLimits: map[string]any{"max_lag_time": "2s"}}, func(ctx context.Context, t *testing.T, c tally) {
		c.create(ctx, "plain", lab.ISR, c.Nodes()...)
		c.create(ctx, "carried", c.Backend, c.Nodes()...)
		c.write(ctx)
		c.leaveLastInSync(ctx, "carried", 2)

		must.NoError(t, lab.StartNodes(ctx, c.Node(1), c.Node(2)))
		c.write(ctx)
		c.verify(ctx)
		c.awaitCandidates(ctx, "plain", 2)
	})
}

func TestDiskUncleanElectionPicksTheMostCompleteCopy(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, Kafka: map[string]any{"min.insync.replicas": 1}}, func(ctx context.Context, t *testing.T, c tally) {
		c.create(ctx, "orders", lab.ISR, c.Nodes()...)
		c.create(ctx, "allowed", lab.ISR, c.Nodes()...)
		c.write(ctx)
		c.leaveLastInSync(ctx, "orders") // node 3 could acknowledge alone, so no other replica is eligible

		must.NoError(t, lab.StartNodes(ctx, c.Node(1), c.Node(2)))
		c.awaitLeader(ctx, -1, "orders", "allowed")
		c.configure(ctx, "allowed", "unclean.leader.election.enable", "true")
		must.NoError(t, c.AwaitPartitions(ctx, "with a leader", hasLeader, "allowed"))
		c.awaitLeader(ctx, -1, "orders")
		if out, err := exec.CommandContext(ctx, binary, "topic", "elect", "orders", "--unclean", "--bootstrap", c.Node(1).Client).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		c.write(ctx)
		c.verify(ctx)
	})
}

// All three replicas crash, and only one returns. It leads only after an unclean election. How many others it needs
// depends on how its topic syncs.
func TestDiskCrashedReplicaReturnsAlone(t *testing.T) {
	c := tally{start(t, lab.Options{
		Backend: backends[0], Nodes: 1, Joinable: true, TopicLimits: map[string]any{"max_lag_time": "3s"},
	}), t, map[string]int{}}
	ctx := within(t, time.Minute)
	first, others := c.Node(1), grow(ctx, t, c.Cluster, 2, "observer")
	for topic, mode := range map[string]string{"always": "always", "interval": "interval", "os": "os", "forced": "os"} {
		c.create(ctx, topic, lab.ISR, c.Nodes()...)
		c.configure(ctx, topic, "durability.sync", mode)
		c.configure(ctx, topic, "min.insync.replicas", "3") // every replica stays eligible
	}
	c.create(ctx, "carried", c.Backend, c.Nodes()...)
	c.configure(ctx, "carried", "unclean.leader.election.enable", "true")
	c.write(ctx)
	awaitReplicated(ctx, t, c.Cluster, "carried")
	endNodes(ctx, t, c.Cluster)

	must.NoError(t, lab.StartNodes(ctx, first))
	must.NoError(t, c.AwaitPartitions(ctx, "led without a majority", func(p lab.Partition) bool { return p.Now == lab.ISR && p.Leader == 1 }, "carried"))
	c.awaitLog(ctx, first, "no live replica is known to be complete")
	c.electUnclean(ctx, first, "forced")
	c.awaitLeader(ctx, 1, "forced")
	c.awaitLeader(ctx, -1, "always", "interval", "os")

	must.NoError(t, lab.StartNodes(ctx, others[0]))
	must.NoError(t, c.AwaitPartitions(ctx, "with a leader", hasLeader, "always"))
	c.awaitLeader(ctx, -1, "interval", "os")
	must.NoError(t, lab.StartNodes(ctx, others[1]))
	c.verify(ctx)
}

// Node 1 is down, and the other two crash. Node 3 returns with node 1, on a disk that has forgotten the last records of
// one topic.
func TestDiskCrashedReplicaAwaitsItsPartner(t *testing.T) {
	c := tally{start(t, lab.Options{
		Backend: backends[0], Nodes: 3, Kafka: map[string]any{"replica.high.watermark.checkpoint.interval.ms": 3_600_000},
	}), t, map[string]int{}}
	ctx := within(t, time.Minute)
	behind, partner, crashed := c.Node(1), c.Node(2), c.Node(3)
	c.create(ctx, "lost", lab.ISR, c.Nodes()...)
	c.create(ctx, "forced", lab.ISR, c.Nodes()...)
	c.create(ctx, "pair", lab.ISR, crashed, partner)
	c.configure(ctx, "pair", "min.insync.replicas", "1") // so that it has no eligible replica
	must.NoError(t, behind.Stop(ctx))
	c.write(ctx)
	rollBacks := []func(){c.snapshot(ctx, crashed, "wal"), c.snapshot(ctx, crashed, "lost-0")}
	later := tally{c.Cluster, t, map[string]int{"lost": c.written["lost"]}}
	later.write(ctx)
	c.written["lost"] = later.written["lost"]
	endNodes(ctx, t, c.Cluster)
	for _, rollBack := range rollBacks {
		rollBack()
	}

	must.NoError(t, lab.StartNodes(ctx, behind, crashed))
	var remedy []string
	advice := regexp.MustCompile(`forced-0: no leader; .*; waiting for broker 2, .* run: quorate (topic elect --unclean forced lost pair)\n`)
	must.NoError(t, lab.Await(ctx, "the controller to have waited, and health to say for whom", func(ctx context.Context) (bool, string) {
		out, errs, _ := c.Run(ctx, "cluster", "health", "--bootstrap", behind.Client) // it fails
		first, _ := behind.Log()
		second, _ := crashed.Log()
		remedy = advice.FindStringSubmatch(out)
		return remedy != nil && strings.Contains(first+second, "no live replica is known to be complete"), out + errs
	}))
	c.awaitLeader(ctx, -1, "lost", "forced", "pair")

	c.operate(ctx, strings.Fields(strings.Replace(remedy[1], " lost", "", 1))...)
	c.awaitLeader(ctx, 3, "forced", "pair")
	must.NoError(t, lab.StartNodes(ctx, partner))
	c.write(ctx)
	c.verify(ctx)
}

func hasLeader(p lab.Partition) bool { return p.Leader >= 0 }

// awaitLeader waits until a node leads the topics, or none if id is -1.
func (c tally) awaitLeader(ctx context.Context, id int32, topics ...string) {
	c.t.Helper()
	must.NoError(c.t, c.AwaitPartitions(ctx, fmt.Sprint("with the leader ", id), func(p lab.Partition) bool { return p.Leader == id }, topics...))
}

func (c tally) configure(ctx context.Context, topic, key, value string) {
	c.t.Helper()
	client, err := lab.Client(c.live()...)
	must.NoError(c.t, err)
	defer client.Close()
	altered, err := kadm.NewClient(client).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	must.NoError(c.t, err)
	must.NoError(c.t, altered[0].Err)
}
