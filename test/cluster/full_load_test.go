//go:build integration

package cluster

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/cmd/lab/benchload"
	"github.com/quorate/quorate/test/must"
)

var fullLoadTime = flag.Duration("full-load", 0, "how long TestFullLoadChangesNoLeader loads each backend; 0 skips it")

// Producers and consumers run as fast as they can, on in-sync replicas and on a backend. A busy node must not be taken
// for an ill one. Epochs and terms also show a change that was undone. Meanwhile no node may exit, and a third topic may
// lose no record.
//
//test:long -full-load=1m /hashicorp-raft
//test:stress -full-load=10m
//test:alone
func TestFullLoadChangesNoLeader(t *testing.T) {
	if *fullLoadTime == 0 {
		t.Skip("-full-load is not set")
	}
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 3, Kafka: map[string]any{
				// The disk holds the last few seconds, however long the load runs.
				"log.segment.bytes": 32 << 20, "log.retention.bytes": 64 << 20, "log.retention.check.interval.ms": 1000,
			}})
			ctx, flooded := within(t, *fullLoadTime+3*time.Minute), []string{lab.ISR, backend}
			for _, mechanism := range flooded {
				createOn(ctx, t, c, mechanism, 6, mechanism)
			}
			const checked = "checked"
			must.NoError(t, c.CreateTopic(ctx, c.Node(1), checked, 6, 3, map[string]*string{"retention.bytes": new("-1")}))
			topics := append([]string{checked}, flooded...)
			must.NoError(t, c.AwaitPartitions(ctx, "with their preferred leaders", func(p lab.Partition) bool {
				return p.Leader == p.Replicas[0] && len(p.ISR) == len(p.Replicas)
			}, topics...))
			before := leadership(ctx, t, c, topics)
			w, err := lab.StartWorkload(ctx, c.Bootstrap(), checked, 6, 1000, 1)
			must.NoError(t, err)
			var loads errgroup.Group
			for _, topic := range flooded {
				loads.Go(func() error { return flood(ctx, t, c, topic) })
			}
			must.NoError(t, loads.Wait())
			if after := leadership(ctx, t, c, topics); !maps.Equal(before, after) {
				t.Errorf("leaders changed without a fault:\nbefore %v\nafter  %v", before, after)
			}
			must.NoError(t, w.Stop(ctx))
			for _, n := range c.Nodes() {
				if !n.Running() {
					t.Errorf("node %d has exited", n.ID)
				}
			}
			must.NoError(t, w.Verify(ctx, c.Bootstrap()...))
		})
	}
}

// leadership returns the leaders and epochs of the topics, and the metadata log's term and roles.
func leadership(ctx context.Context, t *testing.T, c *lab.Cluster, topics []string) map[string]string {
	t.Helper()
	found := map[string]string{}
	for _, topic := range topics {
		found[topic] = leaders(ctx, t, c, topic, 6)
	}
	for _, n := range c.Nodes() {
		s, err := n.Consensus(ctx)
		must.NoError(t, err)
		found[fmt.Sprint("node ", n.ID)] = fmt.Sprintf("%s in term %d", s.Replica.Role, s.Replica.Term)
	}
	return found
}

// leaders returns the leader and epoch of each partition and of the metadata log.
func leaders(ctx context.Context, t *testing.T, c *lab.Cluster, topic string, partitions int32) string {
	t.Helper()
	out, err := c.Leaders(ctx, c.Node(1), topic)
	must.NoError(t, err)
	if len(out) != int(partitions) {
		t.Fatalf("%d partitions, want %d", len(out), partitions)
	}
	controller, err := c.AwaitController(ctx)
	must.NoError(t, err)
	return fmt.Sprintf("controller %d, %v", controller.ID, out)
}

// flood writes and reads a topic at full speed.
func flood(ctx context.Context, t *testing.T, c *lab.Cluster, topic string) error {
	connect := func(opts ...kgo.Opt) (*kgo.Client, error) {
		opts = append(opts, kgo.SeedBrokers(c.Bootstrap()...))
		return kgo.NewClient(opts...)
	}
	producer, err := benchload.NewProducer(connect, topic)
	if err != nil {
		return err
	}
	defer producer.Close()
	consumer, err := connect(kgo.ConsumeTopics(topic))
	if err != nil {
		return err
	}
	read := make(chan int)
	go func() { // retention may overtake it, so it does not count on every record
		records := 0
		for fetches := (kgo.Fetches{}); !fetches.IsClientClosed() && ctx.Err() == nil; records += fetches.NumRecords() {
			fetches = consumer.PollFetches(ctx)
		}
		read <- records
	}()
	began := time.Now()
	written, err := benchload.Flood(ctx, producer, func(int) bool { return time.Since(began) < *fullLoadTime })
	consumer.Close()
	t.Logf("%s: %d records written at %.0f MB/s, %d read", topic, written, float64(written)*benchload.RecordBytes/1e6/time.Since(began).Seconds(), <-read)
	return err
}
