package broker_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/quorate/quorate/core/broker"
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// transactionalClients are clients of both protocols: those before KIP-890 add partitions
// themselves, and keep their epoch.
var transactionalClients = map[string][]kgo.Opt{
	"classic": {kgo.MaxVersions(kversion.V3_7_0())},
	"newest":  nil,
}

func TestTransactionalProducer(t *testing.T) {
	for name, opts := range transactionalClients {
		t.Run(name, func(t *testing.T) {
			b := startBroker(t, nil)
			ctx := within(t, 6*time.Second)
			_, err := kadm.NewClient(b.client(t)).CreateTopic(ctx, 3, 1, nil, "orders")
			must.NoError(t, err)
			producer := b.client(t, append(opts, kgo.TransactionalID("tx"), kgo.DefaultProduceTopic("orders"))...)
			var want []string
			for i := range 12 {
				must.NoError(t, producer.BeginTransaction())
				commit := kgo.TransactionEndTry(i%3 != 1)
				for n := range 5 {
					value := fmt.Sprintf("%d/%d", i, n)
					must.NoError(t, producer.ProduceSync(ctx, &kgo.Record{Key: fmt.Append(nil, n), Value: []byte(value)}).FirstErr())
					if commit {
						want = append(want, value)
					}
				}
				must.NoError(t, producer.EndTransaction(ctx, commit))
			}
			got := consumeCommitted(ctx, t, b, "orders", len(want))
			slices.Sort(want)
			if !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		})
	}
}

// consumeCommitted reads committed records until there are count, and returns them in order.
func consumeCommitted(ctx context.Context, t *testing.T, b *testBroker, topic string, count int) (values []string) {
	t.Helper()
	consumer := b.client(t, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for len(values) < count {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%d of %d committed records: %v: %v", len(values), count, values, err)
		}
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	slices.Sort(values)
	return values
}

// A second producer with the same transactional id fences the first, whose transaction is aborted.
func TestZombieProducer(t *testing.T) {
	for name, opts := range transactionalClients {
		t.Run(name, func(t *testing.T) {
			b := startBroker(t, nil)
			ctx := within(t, 6*time.Second)
			_, err := kadm.NewClient(b.client(t)).CreateTopic(ctx, 1, 1, nil, "orders")
			must.NoError(t, err)
			opts := append(opts, kgo.TransactionalID("tx"), kgo.DefaultProduceTopic("orders"))
			zombie, young := b.client(t, opts...), b.client(t, opts...)
			must.NoError(t, zombie.BeginTransaction())
			must.NoError(t, zombie.ProduceSync(ctx, kgo.StringRecord("zombie")).FirstErr())
			must.NoError(t, young.BeginTransaction())
			must.NoError(t, young.ProduceSync(ctx, kgo.StringRecord("young")).FirstErr())
			if err := zombie.ProduceSync(ctx, kgo.StringRecord("zombie")).FirstErr(); err == nil {
				t.Error("the fenced producer could still write")
			}
			if err := zombie.EndTransaction(ctx, kgo.TryCommit); err == nil {
				t.Error("the fenced producer could still commit")
			}
			must.NoError(t, young.EndTransaction(ctx, kgo.TryCommit))
			if got := consumeCommitted(ctx, t, b, "orders", 1); !slices.Equal(got, []string{"young"}) {
				t.Errorf("committed: %v", got)
			}
		})
	}
}

// A chain that consumes, transforms and produces: offsets and records are committed together.
func TestExactlyOnceChain(t *testing.T) {
	slow.Test(t)
	for name, opts := range transactionalClients {
		t.Run(name, func(t *testing.T) {
			b := startBroker(t, nil)
			ctx := within(t, 6*time.Second)
			client := b.client(t)
			_, err := kadm.NewClient(client).CreateTopics(ctx, 3, 1, nil, "in", "out")
			must.NoError(t, err)
			const count = 200
			var want []string
			for i := range count {
				must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "in", Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, "%03d", i)}).FirstErr())
				want = append(want, fmt.Sprintf("%03d", i))
			}
			session, err := kgo.NewGroupTransactSession(append(opts, kgo.SeedBrokers(b.addr), kgo.MetadataMinAge(10*time.Millisecond),
				kgo.TransactionalID("chain"), kgo.ConsumerGroup("chain"), kgo.ConsumeTopics("in"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
				kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))...)
			must.NoError(t, err)
			defer session.Close()
			for done, round := 0, 0; done < count; round++ {
				fetches := session.PollRecords(ctx, 20)
				must.NoError(t, fetches.Err())
				must.NoError(t, session.Begin())
				produced := kgo.AbortingFirstErrPromise(session.Client())
				fetches.EachRecord(func(r *kgo.Record) {
					session.Produce(ctx, &kgo.Record{Topic: "out", Value: r.Value}, produced.Promise())
				})
				must.NoError(t, produced.Err())
				committed, err := session.End(ctx, kgo.TransactionEndTry(round%3 != 1)) // aborted records are read again
				must.NoError(t, err)
				if committed {
					done += fetches.NumRecords()
				}
			}
			if got := consumeCommitted(ctx, t, b, "out", count); !slices.Equal(got, want) {
				t.Errorf("got %v, want each of %d once", got, count)
			}
		})
	}
}

// Operators find a transaction that its producer has left open, and abort it.
func TestAbortedByOperator(t *testing.T) {
	b := startBroker(t, nil)
	ctx := within(t, 6*time.Second)
	admin := kadm.NewClient(b.client(t))
	_, err := admin.CreateTopic(ctx, 1, 1, nil, "orders")
	must.NoError(t, err)
	producer := b.client(t, kgo.TransactionalID("tx"), kgo.DefaultProduceTopic("orders"))
	must.NoError(t, producer.BeginTransaction())
	must.NoError(t, producer.ProduceSync(ctx, kgo.StringRecord("open")).FirstErr())

	described, err := admin.DescribeTransactions(ctx, "tx")
	must.NoError(t, err)
	if d := described["tx"]; d.Err != nil || d.State != "Ongoing" || len(d.Topics["orders"]) != 1 {
		t.Errorf("got %+v, want an ongoing transaction with one partition", d)
	}
	listed, err := admin.ListTransactions(ctx, nil, []string{"Ongoing"})
	must.NoError(t, err)
	if len(listed) != 1 {
		t.Errorf("got transactions %+v, want one", listed)
	}
	var set kadm.TopicsSet
	set.Add("orders", 0)
	producers, err := admin.DescribeProducers(ctx, set)
	must.NoError(t, err)
	writers := producers.SortedProducers()
	if len(writers) != 1 || writers[0].CurrentTxnStartOffset != 0 || writers[0].ProducerID != described["tx"].ProducerID {
		t.Fatalf("producers: %+v", writers)
	}
	_, err = admin.WriteTxnMarkers(ctx, kadm.TxnMarkers{
		ProducerID: writers[0].ProducerID, ProducerEpoch: writers[0].ProducerEpoch, Commit: false, CoordinatorEpoch: 0, Topics: set,
	})
	must.NoError(t, err)
	ends, err := admin.ListCommittedOffsets(ctx, "orders")
	must.NoError(t, err)
	if end, _ := ends.Lookup("orders", 0); end.Offset != 2 {
		t.Errorf("committed up to %d, want 2: the record and the marker", end.Offset)
	}
	if err := producer.ProduceSync(ctx, kgo.StringRecord("late")).FirstErr(); err != nil && !errors.Is(err, kerr.InvalidTxnState) {
		t.Logf("produce after the abort: %v", err)
	}
}

// The coordinators lose a transaction with a record and a group's offset. Neither may hold up consumers.
func TestForgottenTransaction(t *testing.T) {
	for name, opts := range transactionalClients {
		t.Run(name, func(t *testing.T) {
			b := startBroker(t, func(cfg *broker.Config) { cfg.Txn.SweepInterval = 10 * time.Millisecond })
			ctx, client := within(t, 20*time.Second), b.client(t)
			admin := kadm.NewClient(client)
			_, err := admin.CreateTopic(ctx, 1, 1, nil, "orders")
			must.NoError(t, err)
			producer := b.client(t, append(opts, kgo.TransactionalID("tx"), kgo.DefaultProduceTopic("orders"))...)
			must.NoError(t, producer.BeginTransaction())
			must.NoError(t, producer.ProduceSync(ctx, kgo.StringRecord("forgotten")).FirstErr())
			commitOffsetInTransaction(ctx, t, producer)
			must.NoError(t, client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("later")}).FirstErr())
			aborted := func() int {
				report, err := adminrpc.Describe.Do(ctx, client.SeedBrokers()[0], struct{}{})
				must.NoError(t, err)
				return len(report.Forgotten)
			}
			time.Sleep(100 * time.Millisecond)
			if aborted() > 0 {
				t.Fatal("a transaction was aborted although its coordinator knows it")
			}

			deletion := &kmsg.DeleteTopicsRequest{TimeoutMillis: 15_000, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new("__transaction_state")}}}
			controller.AcceptLoss(deletion)
			if resp, err := deletion.RequestWith(ctx, client); err != nil || resp.Topics[0].ErrorCode != 0 {
				t.Fatal(resp, err)
			}
			awaitTrue(ctx, t, "two aborts", func() bool { return aborted() == 2 })
			if got := consumeCommitted(ctx, t, b, "orders", 1); !slices.Equal(got, []string{"later"}) {
				t.Errorf("committed: %v", got)
			}
			offsets, err := admin.FetchOffsets(kadm.RequireStable(ctx), "readers")
			if err != nil || offsets.Error() != nil || len(offsets) > 0 {
				t.Errorf("got the offsets %v, %v, want none", offsets, err)
			}
		})
	}
}

func commitOffsetInTransaction(ctx context.Context, t *testing.T, producer *kgo.Client) {
	t.Helper()
	id, epoch, err := producer.ProducerID(ctx)
	must.NoError(t, err)
	_, err = kadm.NewClient(producer).FetchOffsets(ctx, "readers") // creates the topic for offsets
	must.NoError(t, err)
	added, err := (&kmsg.AddOffsetsToTxnRequest{TransactionalID: "tx", ProducerID: id, ProducerEpoch: epoch, Group: "readers"}).RequestWith(ctx, producer)
	must.NoError(t, err)
	must.NoError(t, kerr.ErrorForCode(added.ErrorCode))
	committed, err := (&kmsg.TxnOffsetCommitRequest{
		TransactionalID: "tx", ProducerID: id, ProducerEpoch: epoch, Group: "readers", Generation: -1,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "orders", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1}}}},
	}).RequestWith(ctx, producer)
	must.NoError(t, err)
	must.NoError(t, kerr.ErrorForCode(committed.Topics[0].Partitions[0].ErrorCode))
}
