//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/test/must"
)

// A teller runs numbered transactions in the background. Each writes its number to every topic, and every fourth is aborted.
type teller struct {
	topics  []string
	commits atomic.Int64
	stop    func() // waits for the transaction under way

	// These may be read after stop.
	committed []string
	unknown   []string // the commit returned an error, so either outcome is correct
}

func startTeller(ctx context.Context, t *testing.T, bootstrap []string, topics ...string) *teller {
	var stopping atomic.Bool
	done := make(chan struct{})
	ctx, cancel := context.WithCancel(ctx)
	w := &teller{topics: topics, stop: func() {
		stopping.Store(true)
		<-done
	}}
	t.Cleanup(func() {
		cancel()
		w.stop()
	})
	go func() {
		defer close(done)
		number := 0
		next := func() (int, bool) {
			number++
			return number, sleep.For(ctx, 20*time.Millisecond) && !stopping.Load()
		}
		// After an error, a new producer with the same id ends the transaction that the old one has left open.
		for err := w.run(ctx, bootstrap, next); err != nil; err = w.run(ctx, bootstrap, next) {
			t.Logf("transaction %d: %v", number, err)
		}
	}()
	return w
}

// run runs transactions with one producer, until one fails or next has no further number.
func (w *teller) run(ctx context.Context, bootstrap []string, next func() (int, bool)) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.TransactionalID("teller"), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return err
	}
	defer client.Close()
	defer context.AfterFunc(ctx, client.Close)() // an idempotent producer does not give up by itself
	for number, more := next(); more; number, more = next() {
		if err := w.transact(ctx, client, number); err != nil {
			return err
		}
	}
	return nil
}

func (w *teller) transact(ctx context.Context, client *kgo.Client, number int) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	value := strconv.Itoa(number)
	var records []*kgo.Record
	for _, topic := range w.topics {
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(value)})
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	if number%4 == 0 {
		return client.EndTransaction(ctx, kgo.TryAbort)
	}
	if err := client.EndTransaction(ctx, kgo.TryCommit); err != nil {
		w.unknown = append(w.unknown, value)
		return err
	}
	w.committed = append(w.committed, value)
	w.commits.Add(1)
	return nil
}

// awaitCommit waits until a transaction that began after the call has been committed.
func (w *teller) awaitCommit(ctx context.Context, t *testing.T) {
	t.Helper()
	want := w.commits.Load() + 2
	must.NoError(t, lab.Await(ctx, "a new transaction", func(context.Context) (bool, string) {
		got := w.commits.Load()
		return got >= want, fmt.Sprint(got, " commits")
	}))
}

// verify stops the teller. Each topic must hold every committed transaction once, and no aborted one. A transaction with
// an unknown outcome must be in all topics or in none.
func (w *teller) verify(ctx context.Context, t *testing.T, c *lab.Cluster) {
	t.Helper()
	w.stop()
	first := readTransactional(ctx, t, c, w.topics[0], kgo.ReadCommitted())
	want := slices.Clone(w.committed)
	for _, value := range w.unknown {
		if slices.Contains(first, value) {
			want = append(want, value)
		}
	}
	for _, topic := range w.topics {
		wantLines(t, "transactions in "+topic, readTransactional(ctx, t, c, topic, kgo.ReadCommitted()), want...)
	}
	t.Logf("%d transactions committed, %d with an unknown outcome", len(w.committed), len(w.unknown))
}
