//go:build integration

package cluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
)

// awaitCandidates waits until DescribeTopicPartitions shows an ISR of some size, and an ELR.
func (c tally) awaitCandidates(ctx context.Context, topic string, isr int, elr ...int32) {
	c.t.Helper()
	client, err := lab.Client(c.live()...)
	must(c.t, err)
	defer client.Close()
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	req.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: topic}}
	must(c.t, lab.Await(ctx, fmt.Sprintf("an ISR of %d and the ELR %v", isr, elr), func(ctx context.Context) (bool, string) {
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
	must(c.t, c.Node(1).Stop(ctx))
	must(c.t, c.Node(2).AwaitPartitions(ctx, "in-sync replicas", func(p lab.Partition) bool { return p.Now == lab.ISR }, topic))
	c.write(ctx)
	must(c.t, c.Node(2).Stop(ctx))
	c.awaitCandidates(ctx, topic, 1, elr...)
	must(c.t, c.Node(3).Kill())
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
				must(t, last.Stop(ctx))
				must(t, os.CopyFS(copies, os.DirFS(filepath.Join(last.DataDir(), "older-0"))))
				must(t, lab.StartNodes(ctx, last))
				awaitReplicated(ctx, t, c.Cluster, "moved", "older")
				c.leaveLastInSync(ctx, "moved", 2)
				for _, dir := range []string{"moved-0", "older-0"} {
					must(t, os.RemoveAll(filepath.Join(last.DataDir(), dir)))
				}
				must(t, os.CopyFS(filepath.Join(last.DataDir(), "older-0"), os.DirFS(copies)))

				must(t, lab.StartNodes(ctx, last, c.Node(1), c.Node(2)))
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

		must(t, lab.StartNodes(ctx, c.Node(1), c.Node(2)))
		c.write(ctx)
		c.verify(ctx)
		c.awaitCandidates(ctx, "plain", 2)
	})
}

func TestDiskUncleanElectionPicksTheMostCompleteCopy(t *testing.T) {
	withTally(t, lab.Options{Nodes: 3, Kafka: map[string]any{"min.insync.replicas": 1}}, func(ctx context.Context, t *testing.T, c tally) {
		c.create(ctx, "orders", lab.ISR, c.Nodes()...)
		c.write(ctx)
		c.leaveLastInSync(ctx, "orders") // node 3 could acknowledge alone, so no other replica is eligible

		must(t, lab.StartNodes(ctx, c.Node(1), c.Node(2)))
		must(t, c.Node(1).AwaitPartitions(ctx, "no leader", func(p lab.Partition) bool { return p.Leader < 0 }, "orders"))
		if out, err := exec.CommandContext(ctx, binary, "topic", "elect", "orders", "--unclean", "--bootstrap", c.Node(1).Client).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		c.write(ctx)
		c.verify(ctx)
	})
}
