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
)

// transactionCost compares transactional with idempotent producers on three nodes.
func transactionCost(ctx context.Context, r *runner) ([]row, error) {
	s, err := r.start(ctx, r.options(3))
	if err != nil {
		return nil, err
	}
	defer s.stop()
	if err := s.cluster.CreateTopic(ctx, s.cluster.Node(1), "load", usualPartitions, 3, nil); err != nil {
		return nil, err
	}
	// The first run creates __transaction_state and the commit log's files.
	if _, _, err := measureProducers(ctx, s, transactional, turnTime); err != nil {
		return nil, err
	}
	rates, latencies := map[string]samples{}, map[string]samples{}
	err = inTurns(ctx, r.rounds, []string{idempotent, transactional}, func(kind string) error {
		rate, p50, err := measureProducers(ctx, s, kind, turnTime)
		rates[kind], latencies[kind] = append(rates[kind], rate), append(latencies[kind], p50)
		fmt.Fprintf(r.log, "%-13s %7.1f MB/s; one record in %.2f ms\n", kind, rate, p50)
		return err
	})
	if err != nil {
		return nil, err
	}
	return []row{{
		name: fmt.Sprintf("three nodes, a transaction every %v: throughput", commitInterval), format: "%.0f MB/s",
		ours: rates[transactional], reference: "no transactions", theirs: rates[idempotent],
	}, {
		name: "three nodes, a transaction for each record: time", format: "%.1f ms",
		ours: latencies[transactional], reference: "no transactions", theirs: latencies[idempotent],
	}}, nil
}

// measureProducers returns the MB/s of several producers over d, and the median milliseconds that
// one of them takes for a single record.
func measureProducers(ctx context.Context, s *server, kind string, d time.Duration) (rate, p50 float64, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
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
	return float64(records.Load()) * recordBytes / 1e6 / time.Since(began).Seconds(), latencies.median(), err
}

// producer is a franz-go client as an application would use it.
type producer struct {
	client        *kgo.Client
	transactional bool
	value         [recordBytes]byte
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
