//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

// The topics of a busyCluster. Each has a twin for transactions, with the suffix transactional.
const (
	inSyncTopic   = "in-sync"
	logletTopic   = "carried"
	transactional = "-transactional"
	partitions    = 3
)

// A busyCluster has idempotent producers, a consumer group and a transactional producer on both kinds of replication.
type busyCluster struct {
	*lab.Cluster
	flows  []flow
	teller *teller
}

// A flow is the producers and the consumer group of one topic.
type flow struct {
	records *lab.Workload
	group   *lab.Consumers
}

// underLoad runs a procedure on each backend, on three busy nodes of the previous release. It then checks that the
// clients have lost nothing.
func underLoad(t *testing.T, procedure func(ctx context.Context, t *testing.T, c *busyCluster, old string)) {
	t.Parallel()
	old := previous(t)
	for _, backend := range []string{"etcd-raft", "hashicorp-raft"} {
		t.Run(backend, func(t *testing.T) {
			t.Parallel()
			ctx := within(t, 3*time.Minute)
			c := startBusy(ctx, t, backend, old)
			procedure(ctx, t, c, old)
			c.verify(ctx, t)
		})
	}
}

func startBusy(ctx context.Context, t *testing.T, backend, binary string) *busyCluster {
	t.Helper()
	c := &busyCluster{Cluster: cluster(t, lab.Options{
		Binary: current, Backend: backend, Nodes: 3, ClusterTLS: true,
		SnapshotEntries: 200, RetainEntries: 50, // so that versions read each other's snapshots
		Kafka: map[string]any{
			"default.replication.factor": 3, "min.insync.replicas": 2, "group.initial.rebalance.delay.ms": 0,
			"offsets.topic.num.partitions": 2, "offsets.topic.replication.factor": 3,
			"transaction.state.log.num.partitions": 2, "transaction.state.log.replication.factor": 3,
		},
	})}
	for _, n := range c.Nodes() {
		n.Binary = binary
	}
	must.NoError(t, c.Start(ctx))
	for topic, mechanism := range map[string]string{inSyncTopic: lab.ISR, logletTopic: backend} {
		settings := map[string]*string{"segment.bytes": new("4096"), lab.ReplicationSetting: &mechanism}
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, partitions, 3, settings))
		must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic+transactional, 1, 3, settings))
		must.NoError(t, c.AwaitReplication(ctx, mechanism, topic, topic+transactional))
		records, err := lab.StartWorkload(ctx, c.Bootstrap(), topic, partitions, 150, 2)
		must.NoError(t, err)
		group, err := lab.StartConsumers(ctx, c.Bootstrap(), topic+"-readers", topic, 2)
		must.NoError(t, err)
		c.flows = append(c.flows, flow{records, group})
	}
	c.teller = startTeller(ctx, t, c.Bootstrap(), inSyncTopic+transactional, logletTopic+transactional)
	c.awaitProgress(ctx, t)
	return c
}

// replace restarts a node with another binary.
func (c *busyCluster) replace(ctx context.Context, t *testing.T, n *lab.Node, binary string) {
	t.Helper()
	restartWith(ctx, t, n, binary)
	c.awaitProgress(ctx, t)
}

// join adds a node with a binary, and checks that it can follow and lead partitions.
func (c *busyCluster) join(ctx context.Context, t *testing.T, binary string) {
	t.Helper()
	added, err := c.Grow(1, "")
	must.NoError(t, err)
	n := added[0]
	c.replace(ctx, t, n, binary)
	for i, replicas := range [][]*lab.Node{{n, c.Node(2), c.Node(3)}, {c.Node(2), c.Node(3), n}} {
		topic := fmt.Sprintf("joined-%d-%d", n.ID, i)
		must.NoError(t, c.CreateTopicOn(ctx, topic, 1, replicas...))
		quorate(ctx, t, c.Cluster, "produce", topic, "welcome")
		must.NoError(t, n.AwaitTopic(ctx, topic, 3))
		must.NoError(t, c.AwaitSameLogs(ctx, topic))
	}
}

// awaitProgress waits until the cluster is healthy, each topic is on its mechanism, and every client has done new work.
func (c *busyCluster) awaitProgress(ctx context.Context, t *testing.T) {
	t.Helper()
	awaitHealthy(ctx, t, c.Cluster)
	must.NoError(t, c.AwaitSettled(ctx, inSyncTopic, logletTopic, inSyncTopic+transactional, logletTopic+transactional))
	for _, f := range c.flows {
		must.NoError(t, f.records.AwaitEveryPartition(ctx))
		must.NoError(t, f.group.AwaitCommitted(ctx, f.records.Ends()))
	}
	c.teller.awaitCommit(ctx, t)
}

// verify stops the clients, and checks that every acknowledged record, offset and transaction is in place.
func (c *busyCluster) verify(ctx context.Context, t *testing.T) {
	t.Helper()
	awaitLevel(ctx, t, c.Cluster, metadata.LowestServedLevel)
	c.teller.verify(ctx, t, c.Cluster)
	for _, f := range c.flows {
		must.NoError(t, f.records.Stop(ctx))
		must.NoError(t, f.group.Await(ctx, c.Bootstrap()...))
		must.NoError(t, f.group.Stop())
		must.NoError(t, f.group.Verify(ctx, c.Bootstrap()...))
		must.NoError(t, f.records.Verify(ctx, c.Bootstrap()...))
		t.Logf("%d records, longest time without an acknowledgement on a partition %v", f.records.Acked(), f.records.LongestGap())
	}
	must.NoError(t, c.AwaitSameLogs(ctx, inSyncTopic, logletTopic))
}
