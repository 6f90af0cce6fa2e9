//go:build integration

package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// A healthy cluster logs nothing above the debug level while it serves every kind of client on every kind of topic, and
// does all its periodic work. Its start, or a stall of the machine, does cause lines, so the test waits for one silent
// period in which each chore has run. A periodic line would appear in every such period.
//
//test:gate /hashicorp-raft
//test:long /etcd-raft
func TestHealthyClusterIsQuiet(t *testing.T) {
	if *pluginPath != "" {
		t.Skip("it knows the messages of the built-in backends only")
	}
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{
				Backend: backend, Nodes: 3, SnapshotEntries: quietRounds, RetainEntries: 2 * quietRounds,
				Flags: []string{"--log-level", "debug", "--log-format", "json"}, TopicLimits: map[string]any{"checkpoint_interval": "200ms"},
				Kafka: map[string]any{
					"log.cleaner.backoff.ms": 200, "log.retention.check.interval.ms": 200, "log.scrub.interval.ms": 1000,
					"offsets.retention.check.interval.ms": 200, "replica.high.watermark.checkpoint.interval.ms": 200,
					"group.share.heartbeat.interval.ms": 500, "group.share.min.heartbeat.interval.ms": 500,
					"leader.imbalance.check.interval.seconds": 1, "group.initial.rebalance.delay.ms": 0, "transaction.state.log.num.partitions": 1,
				},
			})
			ctx := within(t, time.Minute)
			load := startRoutine(ctx, t, c)
			var noise []string
			for range 10 {
				if noise = load.period(ctx, t); len(noise) == 0 {
					return
				}
				t.Logf("%d lines up to round %d, the last: %s", len(noise), load.rounds, noise[len(noise)-1])
			}
			t.Errorf("no period was silent; the last one had:\n%s", strings.Join(noise, ""))
		})
	}
}

// quietRounds is the least number of rounds in a period. Each adds an entry to the metadata log.
const quietRounds = 10

// routine is the everyday load of a cluster.
type routine struct {
	c                       *lab.Cluster
	topics                  []string
	producer, group, shares *kgo.Client
	rounds                  int
}

// purged is a topic whose records are deleted as Kafka Streams does it.
const purged = "app-repartition"

func startRoutine(ctx context.Context, t *testing.T, c *lab.Cluster) *routine {
	r := &routine{c: c, topics: []string{purged}}
	createOn(ctx, t, c, purged, 1, lab.ISR)
	for _, mechanism := range append([]string{lab.ISR}, backends...) {
		for _, policy := range []string{"delete", "compact"} {
			topic := mechanism + "-" + policy
			r.topics = append(r.topics, topic)
			must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 1, 3, map[string]*string{
				lab.ReplicationSetting: &mechanism, "cleanup.policy": &policy,
				"internal.segment.bytes": new("1024"), "retention.bytes": new("2048"), "min.cleanable.dirty.ratio": new("0.01"),
			}))
		}
	}
	must.NoError(t, c.AwaitSettled(ctx, r.topics...))
	client := func(opts ...kgo.Opt) *kgo.Client {
		client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(c.Bootstrap()...), kgo.MetadataMinAge(50*time.Millisecond), kgo.WithContext(ctx))...)
		must.NoError(t, err)
		t.Cleanup(client.Close)
		return client
	}
	r.producer = client(kgo.TransactionalID("writer"), kgo.ProducerLinger(0))
	r.group = client(kgo.ConsumerGroup("readers"), kgo.ConsumeTopics(r.topics[1:]...), kgo.AutoCommitInterval(100*time.Millisecond))
	r.shares = client(kgo.ShareGroup("workers"), kgo.ConsumeTopics(r.topics[1:]...))
	return r
}

// period runs the load until both groups have read and every chore has run. It returns the lines above the debug level.
func (r *routine) period(ctx context.Context, t *testing.T) (noise []string) {
	chores := []string{"saved a snapshot", "metadata snapshot saved", "deleted old segments", "compacted log", "deleted records"}
	read := map[*lab.Node]int{}
	fresh := func() (text string) {
		for _, n := range r.c.Nodes() {
			log, err := n.Log()
			must.NoError(t, err)
			end := strings.LastIndex(log, "\n") + 1
			text, read[n] = text+log[read[n]:end], end
		}
		return text
	}
	fresh()
	r.monitor(ctx, t)
	idle, last := []*kgo.Client{r.group, r.shares}, r.rounds+quietRounds
	must.NoError(t, lab.Await(ctx, "every chore", func(context.Context) (bool, string) {
		r.round(ctx, t)
		for _, client := range []*kgo.Client{r.group, r.shares} {
			brief, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
			if client.PollFetches(brief).NumRecords() > 0 {
				idle = slices.DeleteFunc(idle, func(c *kgo.Client) bool { return c == client })
			}
			cancel()
		}
		for line := range strings.Lines(fresh()) {
			chores = slices.DeleteFunc(chores, func(chore string) bool { return strings.Contains(line, chore) })
			if !strings.Contains(line, `"level":"DEBUG`) {
				noise = append(noise, line)
			}
		}
		return len(chores)+len(idle) == 0 && r.rounds >= last, fmt.Sprintf("missing %q and %d groups", chores, len(idle))
	}))
	return noise
}

// round commits a transaction to all topics, purges one, and changes the metadata.
func (r *routine) round(ctx context.Context, t *testing.T) {
	r.rounds++
	var records []*kgo.Record
	for _, topic := range r.topics {
		records = append(records, &kgo.Record{Topic: topic, Key: []byte("key"), Value: []byte("value")})
	}
	must.NoError(t, r.producer.BeginTransaction())
	must.NoError(t, r.producer.ProduceSync(ctx, records...).FirstErr())
	must.NoError(t, r.producer.EndTransaction(ctx, kgo.TryCommit))
	admin := kadm.NewClient(r.producer)
	_, err := admin.DeleteRecords(ctx, kadm.OffsetsFromRecords(*records[0]))
	must.NoError(t, err)
	_, err = admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new(fmt.Sprint(3_600_000 + r.rounds))}}, purged)
	must.NoError(t, err)
}

// monitor does what probes, scrapers and an open console do.
func (r *routine) monitor(ctx context.Context, t *testing.T) {
	for _, path := range []string{"/readyz", "/metrics", "/metrics/cluster", "/consensus", "/", "/groups"} {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.c.Node(1).Admin+path, http.NoBody)
		must.NoError(t, err)
		resp, err := http.DefaultClient.Do(req)
		must.NoError(t, err)
		_, err = io.Copy(io.Discard, resp.Body)
		must.NoError(t, err)
		must.NoError(t, resp.Body.Close())
	}
}
