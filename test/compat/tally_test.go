//go:build integration

package compat

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// forEachOwnCluster runs a test that kills brokers, and so cannot use the shared clusters.
func forEachOwnCluster(t *testing.T, test func(t *testing.T, c *lab.Cluster)) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c, err := startCluster(t.TempDir(), backend)
			if c != nil {
				t.Cleanup(func() {
					if t.Failed() {
						t.Log(c.Logs(40))
					}
					must.NoError(t, c.Close())
				})
			}
			must.NoError(t, err)
			test(t, c)
			wantSettled(t, c)
		})
	}
}

// tally follows the committed records of the topic "counts". The values of each key must be
// 1, 2, 3, ...: anything else is a duplicate or a lost write.
type tally struct {
	t      *testing.T
	client *kgo.Client
	last   map[string]int
}

func newTally(ctx context.Context, t *testing.T, c *lab.Cluster) *tally {
	t.Helper()
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "counts", 3, 3, nil))
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ConsumeTopics("counts"), kgo.AlwaysRetryEOF(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMinAge(100*time.Millisecond), kgo.FetchMaxWait(time.Second))
	must.NoError(t, err)
	t.Cleanup(client.Close)
	return &tally{t: t, client: client, last: map[string]int{}}
}

// poll checks the next records and returns them.
func (c *tally) poll(ctx context.Context, waitingFor string) []*kgo.Record {
	c.t.Helper()
	records := c.client.PollFetches(ctx).Records()
	if ctx.Err() != nil {
		c.t.Fatalf("waited for %s, saw %v: %v", waitingFor, c.last, context.Cause(ctx))
	}
	for _, r := range records {
		key := string(r.Key)
		c.last[key]++
		if string(r.Value) != strconv.Itoa(c.last[key]) {
			c.t.Fatalf("offset %d of partition %d: %s is %s, want %d", r.Offset, r.Partition, key, r.Value, c.last[key])
		}
	}
	return records
}

// awaitRecords waits until each key has n committed records with timestamps at or after since.
func (c *tally) awaitRecords(ctx context.Context, what string, keys []string, since time.Time, n int) {
	c.t.Helper()
	fresh := map[string]int{}
	for _, key := range keys {
		for fresh[key] < n {
			for _, r := range c.poll(ctx, what) {
				if !r.Timestamp.Before(since) {
					fresh[string(r.Key)]++
				}
			}
		}
	}
}

// awaitProgress waits until each key has committed records that were created after the call.
func (c *tally) awaitProgress(ctx context.Context, when string, keys []string) {
	c.t.Helper()
	began := time.Now()
	c.awaitRecords(ctx, "progress "+when, keys, began, 20)
	c.t.Logf("progress %s after %v: %v", when, time.Since(began).Round(time.Second), c.last)
}

// surviveKills kills each broker in turn, and with it every coordinator and leader. The keys must
// make progress while it is down.
func (c *tally) surviveKills(ctx context.Context, cluster *lab.Cluster, keys []string) {
	c.t.Helper()
	c.awaitProgress(ctx, "at the start", keys)
	topics, err := kadm.NewClient(c.client).ListTopicsWithInternal(ctx)
	must.NoError(c.t, err)
	for _, n := range cluster.Nodes() {
		for topic := range topics { // or the kill could leave fewer than min.insync.replicas
			must.NoError(c.t, n.AwaitTopic(ctx, topic, 3))
		}
		must.NoError(c.t, n.Kill())
		c.awaitProgress(ctx, fmt.Sprintf("without node %d", n.ID), keys)
		must.NoError(c.t, n.Start())
		must.NoError(c.t, n.AwaitReady(ctx))
	}
}
