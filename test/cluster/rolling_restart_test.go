//go:build integration

package cluster

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// TestRollingRestart restarts every node in turn, as for an upgrade. The producer continues without errors, and
// afterwards every partition is led by its first replica again.
//
//test:gate
//test:long -topics /etcd-raft
//test:stress -topics /hashicorp-raft
//test:stress -plugin=omnipaxos -topics /omnipaxos
func TestRollingRestart(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 3, Kafka: map[string]any{"leader.imbalance.check.interval.seconds": 1}})
			underLoad(t, c, func(t *testing.T, w *lab.Workload) {
				for _, n := range c.Nodes() {
					ctx := within(t, time.Minute)
					must.NoError(t, n.Stop(ctx))
					must.NoError(t, w.AwaitProgress(ctx, 100))
					must.NoError(t, n.Start())
					must.NoError(t, n.AwaitReady(ctx))
					must.NoError(t, n.AwaitTopic(ctx, faultTopic, 3))
				}
				awaitPreferredLeaders(t, c)
			})
		})
	}
}

func awaitPreferredLeaders(t *testing.T, c *lab.Cluster) {
	t.Helper()
	client, err := lab.Client(c.Bootstrap()...)
	must.NoError(t, err)
	defer client.Close()
	must.NoError(t, lab.Await(within(t, time.Minute), "every partition to be led by its first replica, all in sync", func(ctx context.Context) (bool, string) {
		topics, err := kadm.NewClient(client).ListTopics(ctx, faultTopic)
		if err != nil {
			return false, err.Error()
		}
		var wrong []string
		for _, p := range topics[faultTopic].Partitions.Sorted() {
			if p.Leader != p.Replicas[0] || len(p.ISR) != 3 {
				wrong = append(wrong, fmt.Sprintf("%d: leader %d, replicas %v, isr %v", p.Partition, p.Leader, p.Replicas, slices.Sorted(slices.Values(p.ISR))))
			}
		}
		return len(wrong) == 0 && len(topics[faultTopic].Partitions) == faultPartitions, fmt.Sprint(wrong)
	}))
}
