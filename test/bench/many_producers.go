package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab/benchload"
	"github.com/quorate/quorate/core/sleep"
)

// manyProducers returns a load in which producers share a rate per second, so that each request has one record.
func manyProducers(count, rate int) scenario {
	return scenario{
		name: fmt.Sprintf("%d producers, %d records/s in all", count, rate), partitions: usualPartitions,
		run: func(ctx context.Context, t topic) (outcome, error) { return runManyProducers(ctx, t, count, rate) },
		figures: []figure{
			{"p99 latency", "%.1f ms", outcome.p99, target{atMost: 1}},
			{"CPU", "%.0f %% of a core", outcome.cpuPercent, target{atMost: 0.7}},
			{name: "CPU per GB", format: "%.0f s", of: outcome.cpuPerGigabyte}, // tells more if a server falls behind
		},
	}
}

func runManyProducers(ctx context.Context, t topic, count, rate int) (o outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	producers, err := t.clients(count, kgo.DefaultProduceTopic(t.name), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return o, err
	}
	defer producers.close()
	ends, err := kadm.NewClient(producers[0]).ListEndOffsets(ctx, t.name)
	if err = errors.Join(err, ends.Error()); err != nil {
		return o, err
	}
	consumer, err := t.client(kgo.ConsumePartitions(ends.KOffsets()), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return o, err
	}
	defer consumer.Close()
	f := fleet{producers, consumer, int32(t.partitions)}
	if err := f.connect(ctx); err != nil {
		return o, err
	}
	o.cpu, err = t.cpuOf(func() (err error) {
		o.Outcome, err = f.paced(ctx, rate)
		return err
	})
	return o, err
}

// A fleet is many producers and one consumer of a topic.
type fleet struct {
	producers  clients
	consumer   *kgo.Client
	partitions int32
}

// connect sends a record from each producer to each partition, which opens all connections.
func (f fleet) connect(ctx context.Context) error {
	var group errgroup.Group
	group.SetLimit(40) // below Kafka's listen backlog
	for _, producer := range f.producers {
		var records []*kgo.Record
		for p := range f.partitions {
			records = append(records, &kgo.Record{Partition: p})
		}
		group.Go(func() error { return producer.ProduceSync(ctx, records...).FirstErr() })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return benchload.Drain(ctx, f.consumer, len(f.producers)*int(f.partitions), func(*kgo.Record) {})
}

// paced lets the producers take turns, and measures each record from when it was due until the consumer has it.
func (f fleet) paced(ctx context.Context, rate int) (benchload.Outcome, error) {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	records, began := recordsInATurn(rate), time.Now()
	go func() {
		for n := range records {
			due := time.Duration(n) * time.Second / time.Duration(rate)
			if !sleep.For(ctx, due-time.Since(began)) {
				return
			}
			r := &kgo.Record{Partition: rand.N(f.partitions), Value: make([]byte, recordBytes)}
			binary.BigEndian.PutUint64(r.Value, uint64(due))
			f.producers[n%len(f.producers)].Produce(ctx, r, func(_ *kgo.Record, err error) {
				if err != nil {
					fail(err)
				}
			})
		}
	}()
	var latencies []float64
	err := benchload.Drain(ctx, f.consumer, records, func(r *kgo.Record) {
		age := time.Since(began) - time.Duration(binary.BigEndian.Uint64(r.Value))
		latencies = append(latencies, 1000*age.Seconds())
	})
	return benchload.Outcome{Records: records, Took: time.Since(began), Latencies: latencies}, errors.Join(err, context.Cause(ctx))
}
