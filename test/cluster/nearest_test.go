//go:build integration

package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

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

// fetchCount is a hook that counts Fetch requests.
type fetchCount struct{ atomic.Int32 }

func (c *fetchCount) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == int16(kmsg.Fetch) {
		c.Add(1)
	}
}

// Each member of a loglet applies retention on its own timer. A consumer gets from the leader what the follower in its rack has
// already deleted.
//
//test:long
func TestNearestReplicaHasDeletedTheRecords(t *testing.T) {
	const backend = "etcd-raft"
	c := newCluster(t, lab.Options{Backend: backend, Nodes: 3, Racks: true, Kafka: map[string]any{"replica.selector.class": settings.RackAwareSelector}})
	ctx := within(t, time.Minute)
	leader, follower := c.Nodes()[0], c.Nodes()[1]
	must.NoError(t, follower.Edit(func(file map[string]any) { file["kafka"].(map[string]any)["log.retention.check.interval.ms"] = 50 }))
	must.NoError(t, c.Start(ctx))
	must.NoError(t, c.CreateTopicOn(ctx, "orders", 1, c.Nodes()...))
	must.NoError(t, c.Move(ctx, backend, "orders"))
	must.NoError(t, lab.Await(ctx, "the preferred leader", func(ctx context.Context) (bool, string) {
		now, err := c.Leader(ctx, leader, "orders", 0)
		return now == leader, fmt.Sprint("another node leads: ", err)
	}))
	o := operator{t: t, c: c}
	o.run(ctx, "produce orders old")
	o.run(ctx, "topic alter orders --config retention.ms=1")
	must.NoError(t, lab.Await(ctx, "the follower's retention", func(context.Context) (bool, string) {
		next, err := filepath.Glob(filepath.Join(follower.DataDir(), "orders-0", "*.log"))
		return len(next) == 1 && filepath.Base(next[0]) == "00000000000000000001.log", fmt.Sprint(next, err)
	}))

	var fetches fetchCount
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.WithHooks(&fetches), kgo.Rack(fmt.Sprint("rack-", follower.ID)), kgo.ConsumeTopics("orders"))
	must.NoError(t, err)
	defer client.Close()
	if got := client.PollFetches(within(t, 10*time.Second)).Records(); len(got) != 1 || fetches.Load() > 100 {
		t.Errorf("got %d records with %d fetches, want one with a few", len(got), fetches.Load())
	}
}
