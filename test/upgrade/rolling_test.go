//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// Three nodes are upgraded from the first release one at a time, under a producer and a consumer group. One is
// rolled back midway, as a cautious operator might. In every mix, each version takes a turn as controller. Finally the
// feature level is raised, which locks out the released version, and the cluster switches to the other backend.
//
//test:dist
func TestRollingUpgrade(t *testing.T) {
	t.Parallel()
	for _, backend := range []string{"etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			rollingUpgrade(t, backend, released(t, firstRelease))
		})
	}
}

const topicName, partitions = "rolling", 6

func rollingUpgrade(t *testing.T, backend, old string) {
	c := cluster(t, lab.Options{
		Binary: current, Backend: backend, Nodes: 3, ClusterTLS: true,
		SnapshotEntries: 200, RetainEntries: 50, // so that versions read each other's snapshots
		Kafka: map[string]any{
			"default.replication.factor": 3, "min.insync.replicas": 2,
			"offsets.topic.num.partitions": 4, "offsets.topic.replication.factor": 3,
		},
	})
	for _, n := range c.Nodes() {
		n.Binary = old
	}
	ctx := within(t, 4*time.Minute)
	must.NoError(t, c.Start(ctx))
	small := map[string]*string{"segment.bytes": new("4096")}
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), topicName, partitions, 3, small))
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), topicName, partitions, 300, 2)
	must.NoError(t, err)
	group, err := lab.StartConsumers(ctx, c.Bootstrap(), "readers", topicName, 2)
	must.NoError(t, err)

	replace(ctx, t, c, w, 1, current)
	decideEverywhere(ctx, t, c, "one of three")
	must.NoError(t, lead(ctx, c, c.Node(1)))
	setEverything(ctx, t, c.Node(1))
	must.NoError(t, c.Node(1).Kill()) // the released version must also read the data left by an unclean stop
	replace(ctx, t, c, w, 1, old)
	replace(ctx, t, c, w, 1, current)
	replace(ctx, t, c, w, 2, current)
	decideEverywhere(ctx, t, c, "two of three")
	refusesUpgrade(ctx, t, c, "broker 3 only supports levels up to 1: upgrade it first")
	replace(ctx, t, c, w, 3, current)
	levels(ctx, t, c, 1)
	raiseLevel(ctx, t, c)
	must.NoError(t, w.AwaitProgress(ctx, 100))
	refusesReleased(ctx, t, c.Node(3), old)
	must.NoError(t, c.Switch(ctx, otherBackend(c)))

	verifyWorkload(ctx, t, c, w, group)
}

// Nodes of the second release and of this version replicate from each other, and one is rolled back.
// The topic has small segments, which only this version's controller accepts but both must write.
// A wish for another backend leaves no trace on disk until the feature level is raised, and until then no topic
// can choose a backend.
//
//test:dist
func TestRollingUpgradeFromSecondRelease(t *testing.T) {
	t.Parallel()
	old := released(t, secondRelease)
	c := cluster(t, lab.Options{Binary: current, Backend: "etcd-raft", Nodes: 3, Kafka: map[string]any{"offsets.topic.num.partitions": 4}})
	for _, n := range c.Nodes() {
		n.Binary = old
	}
	ctx := within(t, 2*time.Minute)
	must.NoError(t, c.Start(ctx))
	must.NoError(t, c.Node(1).Stop(ctx))
	c.Node(1).Binary = current
	must.NoError(t, lab.StartNodes(ctx, c.Node(1)))
	must.NoError(t, lead(ctx, c, c.Node(1)))
	const segmentBytes = 3000
	must.NoError(t, c.CreateTopic(ctx, c.Node(2), topicName, partitions, 3, map[string]*string{"segment.bytes": new(fmt.Sprint(segmentBytes))}))
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), topicName, partitions, 300, 2)
	must.NoError(t, err)
	group, err := lab.StartConsumers(ctx, c.Bootstrap(), "readers", topicName, 2)
	must.NoError(t, err)
	for _, n := range c.Nodes() {
		must.NoError(t, lab.Await(ctx, fmt.Sprintf("node %d to roll small segments", n.ID), func(context.Context) (bool, string) {
			segments, err := filepath.Glob(filepath.Join(n.DataDir(), topicName+"-0", "*.log"))
			return len(segments) >= 3, fmt.Sprint(segments, err)
		}))
	}

	first, second := c.Backend, otherBackend(c)
	must.NoError(t, c.Node(1).SetBackend(second)) // the released version must accept heartbeats of a node with a wish
	must.NoError(t, c.Node(1).Reload(ctx))
	decideEverywhere(ctx, t, c, "one of three")
	refusesConsensusTopics(ctx, t, c) // a released node is the controller
	must.NoError(t, lead(ctx, c, c.Node(1)))
	refusesConsensusTopics(ctx, t, c)
	for _, n := range c.Nodes()[1:] {
		replace(ctx, t, c, w, n.ID, current)
	}
	levels(ctx, t, c, 3)
	refusesConsensusTopics(ctx, t, c, "feature level 5")
	must.NoError(t, c.Wish(ctx, second))
	awaitBlockedByLevel(ctx, t, c, first)

	must.NoError(t, c.Node(1).Kill())
	must.NoError(t, c.Node(1).SetBackend(first))
	replace(ctx, t, c, w, 1, old)
	must.NoError(t, c.Node(1).SetBackend(second))
	replace(ctx, t, c, w, 1, current)

	raiseLevel(ctx, t, c)
	must.NoError(t, c.AwaitBackend(ctx, second))
	must.NoError(t, c.Move(ctx, first, topicName))
	refusesReleasedAfterSwitch(ctx, t, c.Node(2), old, first, second)
	must.NoError(t, c.AwaitReplication(ctx, first, topicName))
	must.NoError(t, w.AwaitEveryPartition(ctx))
	verifyWorkload(ctx, t, c, w, group)
	must.NoError(t, c.AwaitSameLogs(ctx, topicName))
}

// verifyWorkload stops the producers and the group, and checks that they lost nothing.
func verifyWorkload(ctx context.Context, t *testing.T, c *lab.Cluster, w *lab.Workload, group *lab.Consumers) {
	t.Helper()
	must.NoError(t, group.AwaitProgress(ctx, 100))
	must.NoError(t, w.Stop(ctx))
	must.NoError(t, group.Await(ctx, c.Bootstrap()...))
	must.NoError(t, group.Stop())
	must.NoError(t, group.Verify(ctx, c.Bootstrap()...))
	for _, n := range c.Nodes() {
		must.NoError(t, w.Verify(ctx, n.Client))
	}
	t.Logf("%d records, longest time without an acknowledgement on a partition %v", w.Acked(), w.LongestGap())
}

// replace stops a node and starts it with another binary, and waits as docs/operations/upgrade.md
// tells operators to.
func replace(ctx context.Context, t *testing.T, c *lab.Cluster, w *lab.Workload, id int, binary string) {
	t.Helper()
	n := c.Node(id)
	if n.Running() {
		must.NoError(t, n.Stop(ctx))
	}
	n.Binary = binary
	must.NoError(t, n.Start())
	must.NoError(t, n.AwaitReady(ctx))
	out, errs, err := c.Run(ctx, "cluster", "health", "--wait", "--timeout", "3m", "--bootstrap", strings.Join(c.Bootstrap(), ","))
	if err != nil || strings.Contains(out, "broker is too old") { // the client's error must not count as a broker's fault
		t.Fatalf("cluster health: %v\n%s%s", err, out, errs)
	}
	for _, n := range c.Nodes() {
		must.NoError(t, n.AwaitTopic(ctx, topicName, 3))
		must.NoError(t, n.AwaitTopic(ctx, "__consumer_offsets", 3))
	}
	must.NoError(t, w.AwaitProgress(ctx, 100))
}

// decideEverywhere makes each node the controller in turn and requests every kind of change through another, so that
// each version reads what the other writes.
func decideEverywhere(ctx context.Context, t *testing.T, c *lab.Cluster, mixture string) {
	t.Helper()
	for _, n := range c.Nodes() {
		must.NoError(t, lead(ctx, c, n))
		via := c.Node(n.ID%3 + 1)
		if err := changeEverything(ctx, c, via); err != nil {
			t.Fatalf("%s upgraded, controller %d, request through node %d: %v", mixture, n.ID, via.ID, err)
		}
	}
}

// lead makes a node the controller.
func lead(ctx context.Context, c *lab.Cluster, n *lab.Node) error {
	return lab.Await(ctx, fmt.Sprintf("node %d to be the controller", n.ID), func(ctx context.Context) (bool, string) {
		if id, err := c.Controller(ctx, n); err != nil || id == n.ID {
			return err == nil, fmt.Sprint(err)
		}
		out, errs, err := c.Run(ctx, "consensus", "transfer-leader", "--to", fmt.Sprint(n.ID))
		return false, fmt.Sprint(err, out, errs)
	})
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

func topicsOn(ctx context.Context, n *lab.Node) (kadm.TopicDetails, error) {
	client, err := lab.Client(n.Client)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return kadm.NewClient(client).ListTopics(ctx)
}
