package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/quorate/bench"
)

// The two producers that are compared.
const (
	idempotent    = "idempotent"
	transactional = "transactional"
)

const (
	// commitInterval is the default of Kafka Streams with exactly_once_v2.
	commitInterval = 100 * time.Millisecond
	txnProducers   = 4
	txnRecordBytes = 1000
)

// transactions compares transactional with idempotent producers on three nodes with a mode of
// wal.sync, and on Apache Kafka with the same durability if it is available.
func transactions(mode string) func(context.Context, *runner) ([]figure, error) {
	return func(ctx context.Context, r *runner) (out []figure, err error) {
		variants := []string{mode}
		if r.kafka != "" {
			variants = append(variants, rival(mode))
		}
		for _, variant := range variants {
			t, err := r.transactionCosts(ctx, variant)
			if err != nil {
				return out, fmt.Errorf("%s: %w", variant, err)
			}
			name := "transactions, RF 3, " + syncLabel(mode)
			if variant != mode {
				name += ", Apache Kafka"
			}
			with, without := t[transactional], t[idempotent]
			out = append(out,
				shown(fmt.Sprintf("%s: commit every %v", name, commitInterval), fmt.Sprintf("%.0f %% of plain: %s and %s",
					100*t.ratio(transactional, idempotent, "MB/s"), with["MB/s"].seen("%.0f"), without["MB/s"].seen("%.0f MB/s")), t),
				shown(name+": one record each", fmt.Sprintf("%.1f x plain: %s and %s",
					t.ratio(transactional, idempotent, "p50"), with["p50"].seen("%.1f"), without["p50"].seen("%.1f ms")), nil))
		}
		return out, nil
	}
}

// transactionCosts runs both producers in turns against one cluster.
func (r *runner) transactionCosts(ctx context.Context, variant string) (table, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	s, err := r.start(ctx, variant, 3)
	if err != nil {
		return nil, err
	}
	defer s.stop()
	if err := r.fill(ctx, s); err != nil {
		return nil, err
	}
	if err := r.load(ctx, s, &bench.ProduceResult{}, "produce", "load", "-p", "12", "-r", "3", "-n", "12"); err != nil {
		return nil, err
	}
	// The first run creates __transaction_state and has the JVM compile Kafka's code.
	if _, _, err := measureProducers(ctx, s, transactional, 3*r.seconds()); err != nil {
		return nil, err
	}
	t := table{}
	return t, r.interleave(ctx, []string{idempotent, transactional}, func(kind string) error {
		rate, p50, err := measureProducers(ctx, s, kind, r.seconds())
		if err != nil {
			return err
		}
		t.add(kind, "MB/s", rate)
		t.add(kind, "p50", p50)
		fmt.Fprintf(r.log, "%-12s %-13s %7.1f MB/s; one record in %.2f ms\n", variant, kind, rate, p50)
		return nil
	})
}

// measureProducers returns the MB/s of several producers over d, and the median milliseconds that
// one of them takes for a single record.
func measureProducers(ctx context.Context, s *server, kind string, d time.Duration) (rate, p50 float64, err error) {
	producers := make([]*producer, txnProducers)
	for i := range producers {
		if producers[i], err = newProducer(s, kind); err != nil {
			return 0, 0, err
		}
		defer producers[i].client.Close()
		if _, err := producers[i].send(ctx, 0); err != nil { // connects, and gets a producer id
			return 0, 0, err
		}
	}
	var latencies samples
	for end := time.Now().Add(d / 3); time.Now().Before(end); {
		began := time.Now()
		if _, err := producers[0].send(ctx, 0); err != nil {
			return 0, 0, err
		}
		latencies = append(latencies, 1000*time.Since(began).Seconds())
	}
	interval := d
	if kind == transactional {
		interval = commitInterval
	}
	var (
		all     errgroup.Group
		records atomic.Int64
	)
	began := time.Now()
	for _, p := range producers {
		all.Go(func() error {
			for time.Since(began) < d {
				n, err := p.send(ctx, interval)
				if err != nil {
					return err
				}
				records.Add(n)
			}
			return nil
		})
	}
	err = all.Wait()
	return float64(records.Load()) * txnRecordBytes / 1e6 / time.Since(began).Seconds(), latencies.median(), err
}

// producer is a franz-go client as an application would use it.
type producer struct {
	client        *kgo.Client
	transactional bool
	value         [txnRecordBytes]byte
}

func newProducer(s *server, kind string) (*producer, error) {
	opts := []kgo.Opt{
		kgo.SeedBrokers(s.bootstrap...), kgo.DefaultProduceTopic("load"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(2000), kgo.MetadataMinAge(100 * time.Millisecond),
	}
	if kind == transactional {
		opts = append(opts, kgo.TransactionalID(rand.Text()))
	}
	client, err := kgo.NewClient(opts...)
	return &producer{client: client, transactional: kind == transactional}, err
}

// send produces for d, at least one record, and waits until all are acknowledged or committed.
func (p *producer) send(ctx context.Context, d time.Duration) (records int64, err error) {
	if p.transactional {
		if err := p.client.BeginTransaction(); err != nil {
			return 0, err
		}
	}
	produced := kgo.AbortingFirstErrPromise(p.client)
	for began := time.Now(); records == 0 || time.Since(began) < d; records++ {
		p.client.Produce(ctx, kgo.SliceRecord(p.value[:]), produced.Promise())
	}
	if err := errors.Join(p.client.Flush(ctx), produced.Err()); err != nil || !p.transactional {
		return records, err
	}
	return records, p.client.EndTransaction(ctx, kgo.TryCommit)
}
