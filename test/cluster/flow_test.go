//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"testing"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// flowPartitions gives each of three nodes two partitions to lead, so that partitions share a group.
const flowPartitions = 6

// flow is a topic with idempotent producers and a consumer group.
type flow struct {
	topic   string
	records *lab.Workload
	group   *lab.Consumers
}

// startFlow creates a topic with three replicas, waits until it is on the mechanism, and starts its clients.
func startFlow(ctx context.Context, t *testing.T, c *lab.Cluster, topic, mechanism string) *flow {
	t.Helper()
	createOn(ctx, t, c, topic, flowPartitions, mechanism)
	w, err := lab.StartWorkload(ctx, c.Bootstrap(), topic, flowPartitions, 300, 3)
	must.NoError(t, err)
	group, err := lab.StartConsumers(ctx, c.Bootstrap(), topic+"-readers", topic, 2)
	must.NoError(t, err)
	return &flow{topic, w, group}
}

// createOn creates a topic with three replicas and waits until it is on the mechanism.
func createOn(ctx context.Context, t *testing.T, c *lab.Cluster, topic string, partitions int32, mechanism string) {
	t.Helper()
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, partitions, 3, map[string]*string{lab.ReplicationSetting: &mechanism}))
	must.NoError(t, c.AwaitReplication(ctx, mechanism, topic))
}

// awaitProgress waits until every partition has acknowledged more records, and the group has committed more.
func (f *flow) awaitProgress(ctx context.Context, t *testing.T) {
	t.Helper()
	must.NoError(t, f.records.AwaitEveryPartition(ctx))
	must.NoError(t, f.group.AwaitProgress(ctx, 50))
}

// finishFlows waits until the topics are on their mechanisms, and stops the clients. Every node must then serve what was
// acknowledged and what was read, and all replicas must hold the same bytes.
func finishFlows(ctx context.Context, t *testing.T, c *lab.Cluster, flows ...*flow) {
	t.Helper()
	const offsets = "__consumer_offsets"
	for _, f := range flows {
		must.NoError(t, c.AwaitSettled(ctx, f.topic))
		must.NoError(t, f.records.AwaitEveryPartition(ctx))
		must.NoError(t, f.records.Stop(ctx))
	}
	for _, f := range flows {
		groupErr := f.group.Await(ctx, c.Bootstrap()...)
		must.NoError(t, errors.Join(groupErr, f.group.Stop()))
		for _, n := range c.Nodes() {
			must.NoError(t, n.AwaitTopic(ctx, f.topic, 3))
			must.NoError(t, n.AwaitTopic(ctx, offsets, 3))
			must.NoError(t, f.records.Verify(ctx, n.Client))
			must.NoError(t, f.group.Verify(ctx, n.Client))
		}
		awaitReplicated(ctx, t, c, f.topic)
	}
	awaitReplicated(ctx, t, c, offsets)
}

// awaitOnlyNeededPlugins waits until each of three nodes has a process and a directory for exactly those backends that
// carry a topic.
func awaitOnlyNeededPlugins(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	must.NoError(t, c.AwaitSettled(ctx))
	report, err := c.Node(1).Replication(ctx)
	must.NoError(t, err)
	needed := map[string]bool{}
	for _, topic := range report.Topics {
		needed[topic.Wanted] = true
	}
	for _, n := range c.Nodes() {
		for _, backend := range backends {
			what := fmt.Sprintf("node %d to run %s for topics only if one needs it (%v)", n.ID, backend, needed[backend])
			must.NoError(t, lab.Await(ctx, what, func(context.Context) (bool, string) {
				_, process := n.TopicPluginPID(backend)
				_, dir := os.Stat(n.TopicsDir(backend))
				if needed[backend] {
					return process == nil && dir == nil, fmt.Sprint(process, dir)
				}
				return process != nil && errors.Is(dir, fs.ErrNotExist), fmt.Sprint("process: ", process, ", directory: ", dir)
			}))
		}
	}
}
