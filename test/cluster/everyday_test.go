//go:build integration

package cluster

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// TestEverydayOperations covers what the tests with other clients leave out. Each operation returns a check, which must
// pass at once, with each node dead in turn, and after all nodes were killed.
//
//test:gate /etcd-raft
//test:long /hashicorp-raft
//test:long -topics /hashicorp-raft
//test:stress -topics /etcd-raft
func TestEverydayOperations(t *testing.T) {
	for _, backend := range backends {
		t.Run(backend, func(t *testing.T) {
			c := start(t, lab.Options{Backend: backend, Nodes: 3, Kafka: map[string]any{"log.retention.check.interval.ms": 100}})
			ctx := within(t, 2*time.Minute)
			var checks []func()
			for _, operation := range []func(context.Context, *testing.T, *lab.Cluster) func(){
				largestBatches, weakerAcks, retentionBySize, retentionByAge, deleteRecords, morePartitions, sameNameAgain,
			} {
				checks = append(checks, operation(ctx, t, c))
			}
			check := func() {
				for _, check := range checks {
					check()
				}
			}
			check()
			for _, n := range c.Nodes() {
				must.NoError(t, n.Kill())
				check()
				must.NoError(t, lab.StartNodes(ctx, n))
				must.NoError(t, c.AwaitPartitions(ctx, "in sync", func(p lab.Partition) bool { return len(p.ISR) == 3 && p.Why == "" }))
			}
			must.NoError(t, step{faults: []fault{killAll(c)}}.run(ctx))
			check()
			awaitReplicated(ctx, t, c, "default-limit", "raised-limit", "acks", "growing", "again")
		})
	}
}

// largestBatches fills a batch to the default limit, which is a little more than one proposal of a backend, and sends
// larger ones between small ones.
func largestBatches(ctx context.Context, t *testing.T, c *lab.Cluster) (check func()) {
	const defaultLimit, overhead = 1<<20 + 12, 61 + 11 // the header of a batch, and that of a record of this size
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "default-limit", 1, 3, nil))
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "raised-limit", 1, 3, map[string]*string{"max.message.bytes": new(fmt.Sprint(24 << 20))}))
	client := producer(t, c, kgo.ProducerBatchMaxBytes(22<<20))
	records := []*kgo.Record{randomRecord("default-limit", defaultLimit-overhead)}
	for _, size := range []int{1, 3 << 20, 1, 20 << 20, 1 << 20, 1} {
		records = append(records, randomRecord("raised-limit", size))
	}
	for _, r := range records {
		must.NoError(t, client.ProduceSync(ctx, r).FirstErr())
	}
	if err := client.ProduceSync(ctx, randomRecord("default-limit", defaultLimit-overhead+1)).FirstErr(); !errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("a batch of one byte more: got %v, want %v", err, kerr.MessageTooLarge)
	}
	return func() { wantRecords(ctx, t, c, records) }
}

// weakerAcks produces without idempotence, with acks=1 and acks=0.
func weakerAcks(ctx context.Context, t *testing.T, c *lab.Cluster) (check func()) {
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), "acks", 1, 3, nil))
	var records []*kgo.Record
	for _, acks := range []kgo.Acks{kgo.LeaderAck(), kgo.NoAck()} {
		r := randomRecord("acks", 100)
		must.NoError(t, producer(t, c, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(acks)).ProduceSync(ctx, r).FirstErr())
		r.Offset = int64(len(records)) // acks=0 does not tell
		records = append(records, r)
		wantOffsets(ctx, t, c, "acks", 0, int64(len(records)))
	}
	return func() { wantRecords(ctx, t, c, records) }
}

// retentionBySize writes segments of one record each to a topic that keeps only the newest.
func retentionBySize(ctx context.Context, t *testing.T, c *lab.Cluster) (check func()) {
	const topic, count = "expiring", 10
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 1, 3, map[string]*string{"internal.segment.bytes": new("4096"), "retention.bytes": new("1")}))
	client := producer(t, c)
	var last *kgo.Record
	for range count {
		last = randomRecord(topic, 3000)
		must.NoError(t, client.ProduceSync(ctx, last).FirstErr())
	}
	return func() {
		wantOffsets(ctx, t, c, topic, count-1, count)
		wantRecords(ctx, t, c, []*kgo.Record{last})
	}
}

// retentionByAge writes segments of one record each, on both sides of the default retention.ms of seven days.
func retentionByAge(ctx context.Context, t *testing.T, c *lab.Cluster) (check func()) {
	const topic, day = "aging", 24 * time.Hour
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 1, 3, map[string]*string{"internal.segment.bytes": new("4096")}))
	client := producer(t, c)
	var records []*kgo.Record
	for _, age := range []time.Duration{8 * day, 6 * day, 0} {
		r := randomRecord(topic, 3000)
		r.Timestamp = time.Now().Add(-age)
		must.NoError(t, client.ProduceSync(ctx, r).FirstErr())
		records = append(records, r)
	}
	return func() {
		wantOffsets(ctx, t, c, topic, 1, 3)
		wantRecords(ctx, t, c, records[1:])
	}
}

func deleteRecords(ctx context.Context, t *testing.T, c *lab.Cluster) (check func()) {
	const topic, count, deleted = "shortened", 10, 7
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 1, 3, nil))
	client := producer(t, c)
	var records []*kgo.Record
	for n := range count {
		records = append(records, randomRecord(topic, 100))
		must.NoError(t, client.ProduceSync(ctx, records[n]).FirstErr())
	}
	var before kadm.Offsets
	before.AddOffset(topic, 0, deleted, -1)
	answers, err := kadm.NewClient(client).DeleteRecords(ctx, before)
	must.NoError(t, errors.Join(err, answers.Error()))
	if got := answers[topic][0].LowWatermark; got != deleted {
		t.Errorf("the low watermark is %d, want %d", got, deleted)
	}
	return func() {
		wantOffsets(ctx, t, c, topic, deleted, count)
		wantRecords(ctx, t, c, records[deleted:])
	}
}

func morePartitions(ctx context.Context, t *testing.T, c *lab.Cluster) (check func()) {
	const topic, partitions = "growing", 5
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 1, 3, nil))
	client := producer(t, c)
	records := []*kgo.Record{randomRecord(topic, 100)}
	must.NoError(t, client.ProduceSync(ctx, records[0]).FirstErr())
	answers, err := kadm.NewClient(client).UpdatePartitions(ctx, partitions, topic)
	must.NoError(t, errors.Join(err, answers.Error()))
	for _, n := range c.Nodes() {
		must.NoError(t, lab.Await(ctx, "the new partitions", func(ctx context.Context) (bool, string) {
			leaders, err := c.Leaders(ctx, n, topic)
			return len(leaders) == partitions, fmt.Sprint(leaders, err)
		}))
	}
	must.NoError(t, c.AwaitSettled(ctx, topic))
	for p := range int32(partitions) {
		records = append(records, randomRecord(topic, 100))
		records[p+1].Partition = p
	}
	must.NoError(t, producer(t, c).ProduceSync(ctx, records[1:]...).FirstErr())
	return func() { wantRecords(ctx, t, c, records) }
}

// sameNameAgain deletes a topic and creates it again. No record of the first may turn up in the second.
func sameNameAgain(ctx context.Context, t *testing.T, c *lab.Cluster) (check func()) {
	const topic = "again"
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 1, 3, nil))
	client := producer(t, c)
	must.NoError(t, client.ProduceSync(ctx, randomRecord(topic, 100), randomRecord(topic, 100)).FirstErr())
	_, err := kadm.NewClient(client).DeleteTopic(ctx, topic)
	must.NoError(t, err)
	for _, n := range c.Nodes() {
		must.NoError(t, lab.Await(ctx, "the topic to be gone", func(ctx context.Context) (bool, string) {
			_, err := c.Leaders(ctx, n, topic)
			return errors.Is(err, kerr.UnknownTopicOrPartition), fmt.Sprint(err)
		}))
	}
	must.NoError(t, c.CreateTopic(ctx, c.Node(1), topic, 1, 3, nil))
	r := randomRecord(topic, 100)
	must.NoError(t, producer(t, c).ProduceSync(ctx, r).FirstErr())
	return func() {
		wantOffsets(ctx, t, c, topic, 0, 1)
		wantRecords(ctx, t, c, []*kgo.Record{r})
	}
}

func randomRecord(topic string, size int) *kgo.Record {
	r := &kgo.Record{Topic: topic, Value: make([]byte, size)}
	rand.Read(r.Value)
	return r
}

// producer returns a client that sends each record uncompressed to the partition that it names.
func producer(t *testing.T, c *lab.Cluster, more ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(c.Bootstrap()...), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(50 * time.Millisecond), kgo.ProducerLinger(0),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()),
	}, more...)...)
	must.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

// wantRecords reads the topics of acknowledged records from their start, and expects exactly those at their offsets.
func wantRecords(ctx context.Context, t *testing.T, c *lab.Cluster, records []*kgo.Record) {
	t.Helper()
	place := func(r *kgo.Record) string { return fmt.Sprintf("%s-%d at offset %d", r.Topic, r.Partition, r.Offset) }
	missing := map[string][]byte{}
	var topics []string
	for _, r := range records {
		missing[place(r)], topics = r.Value, append(topics, r.Topic)
	}
	client := producer(t, c, kgo.ConsumeTopics(topics...), kgo.FetchMaxWait(100*time.Millisecond))
	defer client.Close()
	for len(missing) > 0 {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("%d of %d records are missing from %s", len(missing), len(records), topics[0])
		}
		for r := range fetches.RecordsAll() {
			if want, ok := missing[place(r)]; !ok || !bytes.Equal(r.Value, want) {
				t.Fatalf("%s has %d bytes that were not acknowledged there", place(r), len(r.Value))
			}
			delete(missing, place(r))
		}
	}
}

// wantOffsets waits until a topic's first partition starts and ends at these offsets.
func wantOffsets(ctx context.Context, t *testing.T, c *lab.Cluster, topic string, start, end int64) {
	t.Helper()
	client := producer(t, c)
	defer client.Close()
	must.NoError(t, lab.Await(ctx, fmt.Sprintf("%s to hold the offsets %d to %d", topic, start, end), func(ctx context.Context) (bool, string) {
		starts, startErr := kadm.NewClient(client).ListStartOffsets(ctx, topic)
		ends, endErr := kadm.NewClient(client).ListEndOffsets(ctx, topic)
		err := errors.Join(startErr, endErr, starts.Error(), ends.Error())
		return err == nil && starts[topic][0].Offset == start && ends[topic][0].Offset == end, fmt.Sprint(starts[topic][0], ends[topic][0], err)
	}))
}
