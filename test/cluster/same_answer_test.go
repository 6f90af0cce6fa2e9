//go:build integration

package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

var compactedUpTo = regexp.MustCompile(`Compacted up to offset: (\d+)`)

// A node is down for longer than delete.retention.ms while a key is deleted, and then leads.
func TestDeletedKeyStaysDeleted(t *testing.T) {
	c := tally{start(t, lab.Options{
		Backend: backends[0], Nodes: 3, Kafka: map[string]any{"log.cleaner.backoff.ms": 50}, TopicLimits: map[string]any{"max_lag_time": "2s"},
	}), t, map[string]int{}}
	ctx := within(t, time.Minute)
	absent := c.Node(3)
	topics := map[string]string{"plain": lab.ISR, "carried": c.Backend}
	for topic, mechanism := range topics {
		c.create(ctx, topic, mechanism, absent, c.Node(1), c.Node(2))
		for key, value := range map[string]string{
			"cleanup.policy": "compact", "internal.segment.bytes": "1024", "min.cleanable.dirty.ratio": "0", "delete.retention.ms": "0",
		} {
			c.configure(ctx, topic, key, value)
		}
	}
	client, err := lab.Client(c.Node(1).Client, c.Node(2).Client)
	must.NoError(t, err)
	defer client.Close()
	put := func(topic, key string, value []byte) int64 {
		r, err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte(key), Value: value}).First()
		must.NoError(t, err)
		return r.Offset
	}
	for topic := range topics {
		put(topic, "gone", []byte("old"))
	}
	must.NoError(t, c.AwaitSameLogs(ctx, "plain", "carried"))
	must.NoError(t, absent.Stop(ctx))

	for topic := range topics {
		put(topic, "gone", nil)
		for range 2 { // the first compaction gives the tombstone its horizon
			passed := put(topic, "filler", make([]byte, 600))
			for _, n := range absent.Others() {
				must.NoError(t, lab.Await(ctx, fmt.Sprint("a compaction beyond offset ", passed), func(ctx context.Context) (bool, string) {
					dump, err := logDump(ctx, n, topic, 0)
					if found := compactedUpTo.FindStringSubmatch(dump); found != nil {
						if clean, _ := strconv.ParseInt(found[1], 10, 64); clean > passed {
							return true, ""
						}
					}
					put(topic, "filler", make([]byte, 600))
					return false, fmt.Sprint(err)
				}))
			}
		}
	}

	must.NoError(t, lab.StartNodes(ctx, absent))
	must.NoError(t, c.AwaitSettled(ctx, "plain", "carried"))
	c.eventually(ctx, "topic", "elect", "plain", "carried")
	c.awaitLeader(ctx, 3, "plain", "carried")
	for topic := range topics {
		records, err := lab.ReadPartition(ctx, c.live(), topic, 0)
		must.NoError(t, err)
		state := map[string][]byte{}
		for _, r := range records {
			state[string(r.Key)] = r.Value
		}
		if state["gone"] != nil || state["filler"] == nil {
			t.Errorf("%s: the deleted key is %q, among %d records", topic, state["gone"], len(records))
		}
	}
}

// Every transaction index of a stopped node is damaged, each in another way.
func TestDamagedTransactionIndexHidesNoAbort(t *testing.T) {
	c := tally{start(t, lab.Options{Backend: backends[0], Nodes: 1}), t, map[string]int{}}
	ctx := within(t, time.Minute)
	n := c.Node(1)
	must.NoError(t, c.CreateTopic(ctx, n, "orders", 1, 1, map[string]*string{"internal.segment.bytes": new("2048")}))
	client, err := lab.ClientWith([]kgo.Opt{kgo.TransactionalID("writer"), kgo.DefaultProduceTopic("orders")}, n.Client)
	must.NoError(t, err)
	defer client.Close()
	const rounds, entrySize = 30, 34
	for range rounds {
		for _, commit := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
			must.NoError(t, client.BeginTransaction())
			must.NoError(t, client.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint("committed: ", commit))).FirstErr())
			must.NoError(t, client.EndTransaction(ctx, commit))
		}
	}
	damages := []func(file string, b []byte) error{
		func(file string, _ []byte) error { return os.Truncate(file, 0) },
		func(file string, _ []byte) error { return os.Remove(file) },
		func(file string, b []byte) error { return os.Truncate(file, int64(len(b)-entrySize)) },
		func(file string, b []byte) error { b[9] ^= 1; return os.WriteFile(file, b, 0o600) }, // the producer id
	}
	for shift, stop := range []func() error{func() error { return n.Stop(ctx) }, n.End} {
		must.NoError(t, stop())
		files, err := filepath.Glob(filepath.Join(n.DataDir(), "orders-0", "*.txnindex"))
		if err != nil || len(files) < len(damages) {
			t.Fatalf("found %v, %v", files, err)
		}
		for i, file := range files {
			b, err := os.ReadFile(file)
			must.NoError(t, err)
			must.NoError(t, damages[(i+shift)%len(damages)](file, b))
		}
		must.NoError(t, lab.StartNodes(ctx, n))
		must.NoError(t, lab.Await(ctx, "the committed records", func(ctx context.Context) (bool, string) {
			out, errs, err := c.Run(ctx, "consume", "orders", "-o", "start", "-e", "--isolation", "committed", "--bootstrap", n.Client)
			if strings.Contains(out, "committed: false") {
				t.Fatalf("aborted records are served:\n%s", out)
			}
			return strings.Count(out, "committed: true") == rounds, fmt.Sprint(out, errs, err)
		}))
	}
}
