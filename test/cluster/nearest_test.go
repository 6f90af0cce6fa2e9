//go:build integration

package cluster

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/test/must"
)

// lastSource is a hook that remembers which broker sent the latest batch.
type lastSource struct{ atomic.Int32 }

func (s *lastSource) OnFetchBatchRead(from kgo.BrokerMetadata, _ string, _ int32, _ kgo.FetchBatchMetrics) {
	s.Store(from.NodeID)
}

// A consumer reads from the follower in its rack, and from the leader once that follower has
// fallen out of sync. It misses no record.
//
//test:gate /hashicorp-raft
//test:long /etcd-raft
//test:long -topics /hashicorp-raft
//test:stress -topics /etcd-raft
func TestNearestReplica(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 3, Racks: true, Proxies: true, Kafka: map[string]any{
				"replica.selector.class": settings.RackAwareSelector, "replica.lag.time.max.ms": 3000,
			}, TopicLimits: map[string]any{"max_lag_time": "1h"}}) // a topic on the backend stays there
			ctx := within(t, time.Minute)
			// The controller is the third node, so that the follower still learns that it has left the ISR.
			controller, err := c.AwaitController(ctx)
			must.NoError(t, err)
			leader, follower := controller.Others()[0], controller.Others()[1]
			must.NoError(t, c.CreateTopicOn(ctx, "orders", 1, leader, follower, controller))
			for _, n := range c.Nodes() {
				must.NoError(t, n.AwaitTopic(ctx, "orders", 3))
			}
			var source lastSource
			client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.WithHooks(&source), kgo.Rack(fmt.Sprint("rack-", follower.ID)),
				kgo.DefaultProduceTopic("orders"), kgo.ConsumeTopics("orders"))
			must.NoError(t, err)
			defer client.Close()
			count := 0
			readsFrom := func(n *lab.Node) {
				must.NoError(t, lab.Await(ctx, fmt.Sprint("a record from node ", n.ID), func(ctx context.Context) (bool, string) {
					count++
					must.NoError(t, client.ProduceSync(ctx, kgo.StringRecord(strconv.Itoa(count))).FirstErr())
					fetches := client.PollFetches(ctx)
					must.NoError(t, fetches.Err())
					if got := fetches.Records(); len(got) != 1 || string(got[0].Value) != strconv.Itoa(count) {
						t.Fatalf("read %v, want record %d", got, count)
					}
					return int(source.Load()) == n.ID, fmt.Sprint("node ", source.Load())
				}))
			}
			readsFrom(follower)
			must.NoError(t, c.Cut(follower.ID, leader.ID, lab.Frozen))
			readsFrom(leader)
		})
	}
}
