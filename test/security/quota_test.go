//go:build integration

package security

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

var controlPeriod = flag.Duration("quota.control", 2*time.Second, "length of each control run; use 30s to compare latencies")

// usage counts the bytes that one client transfers, and how often it is told to pause.
type usage struct {
	name          string
	want          float64 // MB/s; 0 for unlimited
	paceEvery     int64   // records that a self-paced producer sends at once; 0 if the client is unpaced
	bytes, pauses atomic.Int64
	longPauses    atomic.Int64 // pauses of a second or more
	failures      atomic.Int64 // failed requests, including timeouts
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

const recordBytes = 10_000

var tenKilobytes = make([]byte, recordBytes)

// pace sleeps until the given number of bytes is within the client's rate.
func (u *usage) pace(start time.Time, bytes int64) {
	time.Sleep(time.Until(start.Add(time.Duration(float64(bytes)/u.want) * time.Microsecond)))
}

func (u *usage) produce(ctx context.Context, client *kgo.Client) {
	for start, sent := time.Now(), int64(0); ctx.Err() == nil; sent++ {
		if u.paceEvery > 0 && sent%u.paceEvery == 0 {
			u.pace(start, sent*recordBytes)
		}
		client.Produce(ctx, &kgo.Record{Topic: "orders", Value: tenKilobytes}, func(r *kgo.Record, err error) {
			if err == nil && ctx.Err() == nil {
				u.bytes.Add(int64(len(r.Value)))
			}
		})
	}
}

func (u *usage) consume(ctx context.Context, client *kgo.Client) {
	if u.paceEvery > 0 {
		client.UpdateFetchMaxBytes(250_000, 250_000) // the response size under a quota of 1 MB/s
	}
	client.AddConsumePartitions(map[string]map[int32]kgo.Offset{"orders": {0: kgo.NewOffset().AtEnd()}})
	for start := time.Now(); ctx.Err() == nil; {
		client.PollFetches(ctx).EachRecord(func(r *kgo.Record) { u.bytes.Add(int64(len(r.Value))) })
		if u.paceEvery > 0 {
			u.pace(start, u.bytes.Load())
		}
	}
}

// bystander is a producer without a quota that measures its latency.
type bystander struct {
	usage
	client    *kgo.Client
	topic     string
	partition int32
}

// logLatency writes one empty record at a time for the period, and logs the latency percentiles.
func (b *bystander) logLatency(t *testing.T, phase string, period time.Duration) {
	var all []time.Duration
	for ctx, end := step(t), time.Now().Add(period); len(all) == 0 || time.Now().Before(end); {
		time.Sleep(rand.N(20 * time.Millisecond)) // a fixed interval could fall into step with the load
		begun := time.Now()
		if err := b.client.ProduceSync(ctx, &kgo.Record{Topic: b.topic, Partition: b.partition}).FirstErr(); err != nil {
			t.Errorf("%s, %s: %v", phase, b.name, err)
			return
		}
		all = append(all, time.Since(begun).Round(10*time.Microsecond))
	}
	slices.Sort(all)
	t.Logf("%s, %s: p50 %v, p99 %v (%d writes)", phase, b.name, all[len(all)/2], all[len(all)*99/100], len(all))
}

// bystanders returns one bystander on the loaded partition, and one on another topic with the same leader.
func (c *cluster) bystanders(t *testing.T) []*bystander {
	c.admin(t, "topic", "create", "payments", "-p", "3")
	topics, err := kadm.NewClient(c.connect(t, c.Node(1).Client, "SCRAM-SHA-512", c.file("right/admin"))).ListTopics(step(t))
	must.NoError(t, err)
	leader := topics["orders"].Partitions[0].Leader
	partition := slices.IndexFunc(topics["payments"].Partitions.Sorted(), func(p kadm.PartitionDetail) bool { return p.Leader == leader })
	if partition < 0 {
		t.Fatalf("broker %d leads no partition of payments", leader)
	}
	all := []*bystander{
		{name: "same-partition", topic: "orders"},
		{name: "other-topic", topic: "payments", partition: int32(partition)},
	}
	for _, b := range all {
		b.client = c.metered(t, "admin", &b.usage, 64_000)
		must.NoError(t, b.client.ProduceSync(step(t), &kgo.Record{Topic: b.topic, Partition: b.partition}).FirstErr())
	}
	return all
}

// metered returns a client that reports to u and has already logged in.
func (c *cluster) metered(t *testing.T, user string, u *usage, batchBytes int32) *kgo.Client {
	client, err := kgo.NewClient(append(c.connect(t, c.Node(1).Client, "SCRAM-SHA-512", c.file("right/"+user)).Opts(),
		kgo.ClientID(u.name), kgo.WithHooks(u), kgo.MaxBufferedRecords(500),
		kgo.ProducerBatchMaxBytes(batchBytes), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	must.NoError(t, err)
	t.Cleanup(client.Close)
	must.NoError(t, client.ProduceSync(step(t), &kgo.Record{Topic: "orders"}).FirstErr())
	return client
}

//test:long /etcd-raft
//test:stress /hashicorp-raft
//test:alone
func TestQuotasHoldTheirRates(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) { checkRates(t, startCluster(t, backend, 0)) })
	}
}

// pacing is how clients limit their own rate in a control run.
type pacing int

const (
	unpaced   pacing = iota
	perRecord        // an even stream of small requests
	perBatch         // full batches, like those of a throttled producer
)

// load returns clients that all use one partition, and therefore one broker.
func (c *cluster) load(t *testing.T, p pacing) (all []*usage) {
	add := func(user, id string, batchBytes int32, want float64, work func(*usage, context.Context, *kgo.Client)) {
		u := &usage{name: id, want: want}
		if want > 0 && p == perRecord {
			u.paceEvery = 1
		} else if want > 0 && p == perBatch {
			u.paceEvery = int64(batchBytes-1) / recordBytes // leaves room for the headers
		}
		client := c.metered(t, user, u, batchBytes)
		all = append(all, u)
		u.run = func(ctx context.Context) {
			work(u, ctx, client)
			client.Close()
		}
	}
	add("alice", "producer-1", 64_000, 1, (*usage).produce)
	add("alice", "producer-2", 1_000_000, 1, (*usage).produce)
	add("alice", "shared", 32_000, 0.5, (*usage).produce)
	add("alice", "shared", 256_000, 0.5, (*usage).produce)
	add("alice", "consumer-1", 64_000, 1, (*usage).consume)
	add("alice", "consumer-2", 64_000, 1, (*usage).consume)
	add("admin", "bystander", 64_000, 0, (*usage).consume)
	return all
}

// runPhase runs the load and the bystanders together for the period.
func runPhase(t *testing.T, phase string, period time.Duration, load []*usage, bystanders []*bystander) {
	ctx, stop := context.WithTimeout(t.Context(), period)
	defer stop()
	var running sync.WaitGroup
	for _, u := range load {
		running.Go(func() { u.run(ctx) })
	}
	for _, b := range bystanders {
		running.Go(func() { b.logLatency(t, phase, period) })
	}
	running.Wait()
	var bytes int64
	for _, u := range load {
		bytes += u.bytes.Load()
	}
	t.Logf("%s: %.1f MB/s in and out", phase, float64(bytes)/1e6/period.Seconds())
}

// checkRates limits each of alice's client ids to 1 MB/s. The control runs apply the same load
// without a quota, to separate the effect of throttling on bystanders from the effect of the load.
func checkRates(t *testing.T, c *cluster) {
	const seconds = 30
	c.admin(t, "acl", "add", "--user", "alice", "--operation", "read", "--topic", "orders")
	bystanders := c.bystanders(t)
	runPhase(t, "idle", *controlPeriod, nil, bystanders)
	runPhase(t, "self-paced per record", *controlPeriod, c.load(t, perRecord), bystanders)
	runPhase(t, "self-paced per batch", *controlPeriod, c.load(t, perBatch), bystanders)

	c.admin(t, "quota", "set", "--user", "alice", "--default-client-id", "producer_byte_rate=1MB", "consumer_byte_rate=1MB")
	c.admin(t, "topic", "create", "barrier") // waits for every broker
	load := c.load(t, unpaced)
	runPhase(t, "throttled", seconds*time.Second, load, bystanders)

	for _, b := range bystanders {
		if n := b.pauses.Load(); n > 0 {
			t.Errorf("bystander %s: got %d pauses, want none", b.name, n)
		}
	}
	for _, u := range load {
		rate := float64(u.bytes.Load()) / 1e6 / seconds
		t.Logf("%s: %.3f MB/s, %d pauses", u.name, rate, u.pauses.Load())
		switch {
		case u.want > 0 && math.Abs(rate-u.want) > 0.1:
			t.Errorf("%s: got %.3f MB/s, want %v ± 0.1", u.name, rate, u.want)
		case u.want == 0 && (u.pauses.Load() > 0 || rate < 2):
			t.Errorf("%s: got %.3f MB/s and %d pauses, want at least 2 MB/s and no pauses", u.name, rate, u.pauses.Load())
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

// checkWaking removes a client id's quota once the client has been throttled twice.
func (c *cluster) checkWaking(t *testing.T, id string, work func(context.Context, *kgo.Client) error) {
	u, ctx, done := &usage{name: id}, step(t), make(chan error, 1)
	client := c.metered(t, "admin", u, 1_000_000)
	go func() { done <- work(ctx, client) }()
	must.NoError(t, lab.Await(ctx, "pauses of the "+id, func(context.Context) (bool, string) {
		return u.pauses.Load() >= 2, fmt.Sprint(u.pauses.Load(), " so far")
	}))
	if len(done) > 0 {
		t.Fatalf("the %s finished despite its quota: %v", id, <-done)
	}
	c.admin(t, "quota", "remove", "--client-id", id)
	removed := time.Now()
	must.NoError(t, <-done)
	t.Logf("the %s finished %v after its quota was removed", id, time.Since(removed).Round(time.Millisecond))
	if long, failed := u.longPauses.Load(), u.failures.Load(); long > 0 || failed > 0 {
		t.Errorf("%s: got %d long pauses and %d failed requests, want none", id, long, failed)
	}
}
