//go:build integration

package security

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/test/lab"
)

// usage counts what one client moves, and how often it is told to pause.
type usage struct {
	name          string
	want          float64 // MB/s; 0 for unlimited
	bytes, pauses atomic.Int64
	longPauses    atomic.Int64 // of a second or more
	failures      atomic.Int64 // of requests, for example by a timeout
	run           func(context.Context)
}

func (u *usage) OnBrokerThrottle(_ kgo.BrokerMetadata, pause time.Duration, _ bool) {
	if pause >= time.Second {
		u.longPauses.Add(1)
	}
	u.pauses.Add(1)
}

func (u *usage) OnBrokerE2E(_ kgo.BrokerMetadata, _ int16, request kgo.BrokerE2E) {
	if request.Err() != nil {
		u.failures.Add(1)
	}
}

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

// latency writes one small record at a time for a while, and describes how long that took.
func latency(t *testing.T, client *kgo.Client, period time.Duration) string {
	var all []time.Duration
	for ctx, end := step(t), time.Now().Add(period); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		begun := time.Now()
		must(t, client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())
		all = append(all, time.Since(begun).Round(10*time.Microsecond))
	}
	slices.Sort(all)
	return fmt.Sprintf("p50 %v, p99 %v of %d writes", all[len(all)/2], all[len(all)*99/100], len(all))
}

// metered returns a client that reports to u and has already logged in.
func (c *cluster) metered(t *testing.T, user string, u *usage, batchBytes int32) *kgo.Client {
	client, err := kgo.NewClient(append(c.connect(t, c.Node(1).Client, "SCRAM-SHA-512", c.file("right/"+user)).Opts(),
		kgo.ClientID(u.name), kgo.WithHooks(u), kgo.MaxBufferedRecords(500),
		kgo.ProducerBatchMaxBytes(batchBytes), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	must(t, err)
	t.Cleanup(client.Close)
	must(t, client.ProduceSync(step(t), &kgo.Record{Topic: "orders"}).FirstErr())
	return client
}

func TestQuotasHoldTheirRates(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) { checkRates(t, startCluster(t, backend, 0)) })
	}
}

// checkRates has all clients use one partition, and so one broker. Each client id of alice has 1 MB/s.
func checkRates(t *testing.T, c *cluster) {
	const seconds = 30
	c.admin(t, "acl", "add", "--user", "alice", "--operation", "read", "--topic", "orders")
	c.admin(t, "quota", "set", "--user", "alice", "--default-client-id", "producer_byte_rate=1MB", "consumer_byte_rate=1MB")
	c.admin(t, "topic", "create", "barrier") // waits for every broker

	var all []*usage
	add := func(user, id string, batchBytes int32, want float64, work func(*usage, context.Context, *kgo.Client)) {
		u := &usage{name: id, want: want}
		client := c.metered(t, user, u, batchBytes)
		all = append(all, u)
		u.run = func(ctx context.Context) { work(u, ctx, client) }
	}
	add("alice", "producer-1", 64_000, 1, (*usage).produce)
	add("alice", "producer-2", 1_000_000, 1, (*usage).produce)
	add("alice", "shared", 32_000, 0.5, (*usage).produce)
	add("alice", "shared", 256_000, 0.5, (*usage).produce)
	add("alice", "consumer-1", 64_000, 1, (*usage).consume)
	add("alice", "consumer-2", 64_000, 1, (*usage).consume)
	add("admin", "bystander", 64_000, 0, (*usage).consume)

	writer := &usage{name: "writing-bystander"}
	bystander := c.metered(t, "admin", writer, 64_000)
	t.Log("bystander alone:", latency(t, bystander, 10*time.Second))

	ctx, stop := context.WithTimeout(t.Context(), seconds*time.Second)
	defer stop()
	var running sync.WaitGroup
	for _, u := range all {
		running.Go(func() { u.run(ctx) })
	}
	t.Log("bystander beside the limited clients:", latency(t, bystander, seconds*time.Second))
	running.Wait()
	if n := writer.pauses.Load(); n > 0 {
		t.Errorf("%s was told to pause %d times", writer.name, n)
	}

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

// Each client overdraws its quota by minutes or more.
func TestRemovedQuotaWakesClients(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := startCluster(t, backend, 0)
			c.admin(t, "quota", "set", "--client-id", "producer", "producer_byte_rate=4000")
			c.admin(t, "quota", "set", "--client-id", "creator", "controller_mutation_rate=0.0001")
			c.admin(t, "topic", "create", "barrier") // waits for every broker

			c.checkWaking(t, "producer", func(ctx context.Context, client *kgo.Client) error {
				if err := client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: make([]byte, 900_000)}).FirstErr(); err != nil {
					return err
				}
				var err error
				for i := 0; i < 3 && err == nil; i++ {
					err = client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: tenKilobytes}).FirstErr()
				}
				return err
			})
			c.checkWaking(t, "creator", func(ctx context.Context, client *kgo.Client) error {
				return errors.Join(createTopic(ctx, client, "first"), createTopic(ctx, client, "second"))
			})
		})
	}
}

// createTopic retries when the quota refuses it, as Java's admin client does.
func createTopic(ctx context.Context, client *kgo.Client, name string) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}
	for {
		resp, err := req.RequestWith(ctx, client.SeedBrokers()[0])
		if err == nil {
			err = kerr.ErrorForCode(resp.Topics[0].ErrorCode)
		}
		if !errors.Is(err, kerr.ThrottlingQuotaExceeded) {
			return err
		}
	}
}

// checkWaking removes a client id's quota once it has paused the work twice.
func (c *cluster) checkWaking(t *testing.T, id string, work func(context.Context, *kgo.Client) error) {
	u, ctx, done := &usage{name: id}, step(t), make(chan error, 1)
	client := c.metered(t, "admin", u, 1_000_000)
	go func() { done <- work(ctx, client) }()
	must(t, lab.Await(ctx, "pauses of the "+id, func(context.Context) (bool, string) {
		return u.pauses.Load() >= 2, fmt.Sprint(u.pauses.Load(), " so far")
	}))
	if len(done) > 0 {
		t.Fatalf("the %s finished despite its quota: %v", id, <-done)
	}
	c.admin(t, "quota", "remove", "--client-id", id)
	removed := time.Now()
	must(t, <-done)
	t.Logf("the %s finished %v after its quota was removed", id, time.Since(removed).Round(time.Millisecond))
	if long, failed := u.longPauses.Load(), u.failures.Load(); long > 0 || failed > 0 {
		t.Errorf("the %s had %d long pauses and %d failed requests", id, long, failed)
	}
}
