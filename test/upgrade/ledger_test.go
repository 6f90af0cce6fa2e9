//go:build integration

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/test/must"
)

// checkTransactions checks the transactional ids and their records. The ids are there on any date,
// because a coordinator first looks for expired ones an hour after it starts.
func (s *sample) checkTransactions(ctx context.Context, t *testing.T) {
	t.Helper()
	ids := []string{"teller", "teller-classic"}
	if s.killed() {
		ids = append(ids, "teller-open")
		s.awaitAbort(ctx, t, "teller-open")
	}
	described, err := s.admin.DescribeTransactions(ctx, ids...)
	must.NoError(t, err)
	for _, id := range ids {
		if d := described[id]; d.Err != nil || d.State != "CompleteCommit" && d.State != "CompleteAbort" {
			t.Errorf("transactional id %s: got state %q, %v; want a completed transaction", id, d.State, d.Err)
		}
	}
	s.checkLedger(ctx, t)
}

// awaitAbort waits until an open transaction has timed out. If the clock is behind that of the
// sample, a new producer with the same id aborts it instead.
func (s *sample) awaitAbort(ctx context.Context, t *testing.T, id string) {
	t.Helper()
	must.NoError(t, lab.Await(ctx, "the abort of "+id, func(ctx context.Context) (bool, string) {
		described, err := s.admin.DescribeTransactions(ctx, id)
		d := described[id]
		if d.State == "Ongoing" && time.Now().Before(time.UnixMilli(d.StartTimestamp+int64(d.TimeoutMillis))) {
			client, err := kgo.NewClient(kgo.SeedBrokers(s.Bootstrap()...), kgo.TransactionalID(id))
			must.NoError(t, err)
			defer client.Close()
			_, _, err = client.ProducerID(ctx)
			return err == nil, fmt.Sprint(err)
		}
		return d.State == "CompleteAbort", fmt.Sprint(d.State, err, d.Err)
	}))
}

// checkLedger reads the topic ledger at both isolation levels.
func (s *sample) checkLedger(ctx context.Context, t *testing.T) {
	t.Helper()
	committed, aborted := numbered("c", 300), numbered("a", 200)
	if s.killed() {
		aborted = append(aborted, numbered("o", 100)...)
	}
	wantLines(t, "ledger with read_committed", readTransactional(ctx, t, s.Cluster, "ledger", kgo.ReadCommitted()), committed...)
	wantLines(t, "ledger with read_uncommitted", readTransactional(ctx, t, s.Cluster, "ledger", kgo.ReadUncommitted()), slices.Concat(committed, aborted)...)
}

// readTransactional returns a topic's values up to the end of each partition, which may be a transaction's marker.
func readTransactional(ctx context.Context, t *testing.T, c *lab.Cluster, topic string, isolation kgo.IsolationLevel) (values []string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(isolation),
		kgo.KeepControlRecords(), kgo.FetchMaxWait(100*time.Millisecond), kgo.MetadataMinAge(50*time.Millisecond))
	must.NoError(t, err)
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(ctx, topic)
	must.NoError(t, errors.Join(err, ends.Error()))
	unread := ends[topic]
	for len(unread) > 0 {
		fetches := client.PollFetches(ctx)
		must.NoError(t, fetches.Err())
		for r := range fetches.RecordsAll() {
			if !r.Attrs.IsControl() {
				values = append(values, string(r.Value))
			}
			if r.Offset+1 >= unread[r.Partition].Offset {
				delete(unread, r.Partition)
			}
		}
	}
	return values
}
