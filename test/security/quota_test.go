//go:build integration

package security

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// usage counts what one client moves, and how often it is told to pause.
type usage struct {
	name          string
	want          float64 // MB/s; 0 for unlimited
	bytes, pauses atomic.Int64
	run           func(context.Context)
}

func (u *usage) OnBrokerThrottle(kgo.BrokerMetadata, time.Duration, bool) { u.pauses.Add(1) }

var tenKilobytes = make([]byte, 10_000)

func (u *usage) produce(ctx context.Context, client *kgo.Client) {
	for ctx.Err() == nil {
		client.Produce(ctx, &kgo.Record{Topic: "orders", Value: tenKilobytes}, func(r *kgo.Record, err error) {
			if err == nil && ctx.Err() == nil {
				u.bytes.Add(int64(len(r.Value)))
			}
		})
	}
}

func (u *usage) consume(ctx context.Context, client *kgo.Client) {
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().AtStart()}})
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { u.bytes.Add(int64(len(r.Value))) })
	}
}

// All clients use one partition, and so one broker. Each client id of alice has 1 MB/s.
func TestQuotasHoldTheirRates(t *testing.T) {
	const seconds = 30
	c := startCluster(t, backends[0], 0)
	c.admin(t, "acl", "add", "--user", "alice", "--operation", "read", "--topic", "orders")
	c.admin(t, "quota", "set", "--user", "alice", "--default-client-id", "producer_byte_rate=1MB", "consumer_byte_rate=1MB")
	c.admin(t, "topic", "create", "barrier") // waits for every broker

	var all []*usage
	add := func(user, id string, batchBytes int32, want float64, work func(*usage, context.Context, *kgo.Client)) {
		u := &usage{name: id, want: want}
		client, err := kgo.NewClient(append(c.connect(t, c.Node(1).Client, "SCRAM-SHA-512", c.file("right/"+user)).Opts(),
			kgo.ClientID(id), kgo.WithHooks(u), kgo.MaxBufferedRecords(500),
			kgo.ProducerBatchMaxBytes(batchBytes), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
		must(t, err)
		t.Cleanup(client.Close)
		all = append(all, u)
		must(t, client.ProduceSync(step(t), &kgo.Record{Topic: "orders"}).FirstErr()) // logs in before the clock starts
		u.run = func(ctx context.Context) { work(u, ctx, client) }
	}
	add("alice", "producer-1", 64_000, 1, (*usage).produce)
	add("alice", "producer-2", 1_000_000, 1, (*usage).produce)
	add("alice", "shared", 32_000, 0.5, (*usage).produce)
	add("alice", "shared", 256_000, 0.5, (*usage).produce)
	add("alice", "consumer-1", 64_000, 1, (*usage).consume)
	add("alice", "consumer-2", 64_000, 1, (*usage).consume)
	add("admin", "bystander", 64_000, 0, (*usage).consume)

	ctx, stop := context.WithTimeout(t.Context(), seconds*time.Second)
	defer stop()
	var running sync.WaitGroup
	for _, u := range all {
		running.Go(func() { u.run(ctx) })
	}
	running.Wait()

	for _, u := range all {
		rate := float64(u.bytes.Load()) / 1e6 / seconds
		t.Logf("%s: %.3f MB/s, %d pauses", u.name, rate, u.pauses.Load())
		switch {
		case u.want > 0 && math.Abs(rate-u.want) > 0.1:
			t.Errorf("%s is not within 0.1 of %v MB/s", u.name, u.want)
		case u.want == 0 && (u.pauses.Load() > 0 || rate < 2):
			t.Errorf("%s was held back", u.name)
		}
	}
}
