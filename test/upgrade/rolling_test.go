//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// A cluster of the previous release is upgraded one node at a time, under load. Each version takes a turn as controller
// of the other, and a node of each version joins a cluster of the other.
//
//test:dist
func TestRollingUpgrade(t *testing.T) {
	underLoad(t, func(ctx context.Context, t *testing.T, c *busyCluster, old string) {
		c.join(ctx, t, current)
		c.replace(ctx, t, c.Node(1), current)
		decideEverywhere(ctx, t, c.Cluster)
		must.NoError(t, lead(ctx, c.Cluster, c.Node(1)))
		setEverything(ctx, t, c.Node(1))
		c.replace(ctx, t, c.Node(2), current)
		c.replace(ctx, t, c.Node(3), current)

		c.join(ctx, t, old)
		must.NoError(t, c.Switch(ctx, otherBackend(c.Cluster)))
		c.awaitProgress(ctx, t)
	})
}

// decideEverywhere makes each founder the controller in turn and requests every kind of change through another, so that
// each version reads what the other writes.
func decideEverywhere(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	for _, n := range c.Nodes()[:3] {
		must.NoError(t, lead(ctx, c, n))
		via := c.Node(n.ID%3 + 1)
		if err := changeEverything(ctx, c, via); err != nil {
			t.Fatalf("controller %d, request through node %d: %v", n.ID, via.ID, err)
		}
	}
}

// changeEverything asks a node for the changes that operators make.
func changeEverything(ctx context.Context, c *lab.Cluster, via *lab.Node) error {
	const name = "changing"
	if err := c.CreateTopic(ctx, via, name, 2, 3, map[string]*string{"retention.ms": new("86400000")}); err != nil {
		return err
	}
	client, err := lab.Client(via.Client)
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("172800000")}, {Name: "max.message.bytes", Value: new("2000000")}}, name); err != nil {
		return fmt.Errorf("alter the topic's settings: %w", err)
	}
	if _, err := admin.UpdatePartitions(ctx, 3, name); err != nil {
		return fmt.Errorf("add a partition: %w", err)
	}
	var moves kadm.AlterPartitionAssignmentsReq
	moves.Assign(name, 0, []int32{int32(via.ID)})
	if _, err := admin.AlterPartitionAssignments(ctx, moves); err != nil {
		return fmt.Errorf("reassign: %w", err)
	}
	if _, err := admin.DeleteTopics(ctx, name); err != nil {
		return fmt.Errorf("delete the topic: %w", err)
	}
	return lab.Await(ctx, "the topic to be gone everywhere", func(ctx context.Context) (bool, string) {
		for _, n := range c.Nodes() {
			topics, err := topicsOn(ctx, n)
			if err != nil || topics.Has(name) {
				return false, fmt.Sprintf("node %d: %v", n.ID, err)
			}
		}
		return true, ""
	})
}
