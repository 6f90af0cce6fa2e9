//go:build integration

package cluster

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/quorate/quorate/test/lab"
)

// TestLeadersReturnAfterARollingRestart restarts every node, one after the other, as for an
// upgrade. Within the check interval every partition is led by its first replica again, and
// the producer sees no errors.
func TestLeadersReturnAfterARollingRestart(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 3, Kafka: map[string]any{"leader.imbalance.check.interval.seconds": 5}})
			ctx := within(t, 3*time.Minute)
			must(t, c.CreateTopic(ctx, c.Node(1), "orders", 9, 3, nil))
			w, err := lab.StartWorkload(ctx, c.Bootstrap(), "orders", 9, 200, 1)
			must(t, err)
			for _, n := range c.Nodes() {
				must(t, w.AwaitProgress(ctx, 100))
				must(t, n.Stop(ctx))
				must(t, n.Start())
				must(t, n.AwaitReady(ctx))
				must(t, c.Node(1).AwaitTopic(ctx, "orders", 3))
			}
			client, err := lab.Client(c.Bootstrap()...)
			must(t, err)
			defer client.Close()
			must(t, lab.Await(ctx, "every partition to be led by its first replica, all in sync", func(ctx context.Context) (bool, string) {
				topics, err := kadm.NewClient(client).ListTopics(ctx, "orders")
				if err != nil {
					return false, err.Error()
				}
				var not []string
				for _, p := range topics["orders"].Partitions.Sorted() {
					if p.Leader != p.Replicas[0] || len(p.ISR) != 3 {
						not = append(not, fmt.Sprintf("%d: leader %d, replicas %v, isr %v", p.Partition, p.Leader, p.Replicas, slices.Sorted(slices.Values(p.ISR))))
					}
				}
				return len(not) == 0 && len(topics["orders"].Partitions) == 9, fmt.Sprint(not)
			}))
			must(t, w.AwaitProgress(ctx, 100))
			must(t, w.Stop(ctx))
			must(t, w.Verify(ctx, c.Bootstrap()...))
		})
	}
}
