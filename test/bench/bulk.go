package main

import (
	"context"
	"errors"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/cmd/lab/workload"
)

// bulkLoad is two producers that batch, and send as fast as the server acknowledges.
type bulkLoad struct {
	values  func() [][]byte
	codec   kgo.CompressionCodec
	readers int // each reads every record
}

const bulkProducers = 2

var plainBulk = bulkLoad{randomValues(recordBytes), kgo.NoCompression(), 1}

// scenario returns the load with targets for its throughput, its CPU, and the bytes that it writes.
func (b bulkLoad) scenario(name string, speed, cpu, written target) scenario {
	return scenario{
		name: name, partitions: usualPartitions, bulk: true, saturates: true, run: b.run,
		figures: []figure{
			throughput(speed),
			{"CPU per GB", "%.2f s", outcome.cpuPerGigabyte, cpu},
			{"bytes written per byte and replica", "%.2f", outcome.writtenPerByte, written},
		},
	}
}

func compressed(name string, codec kgo.CompressionCodec) scenario {
	l := bulkLoad{jsonEvents, codec, 1}.scenario("JSON events with "+name, target{}, target{atMost: 1}, target{})
	for i := range l.figures {
		l.figures[i].name += " (before compression)"
	}
	return l
}

// run needs an empty topic.
func (b bulkLoad) run(ctx context.Context, t topic) (o outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	producers, err := t.clients(bulkProducers, kgo.DefaultProduceTopic(t.name), kgo.ProducerLinger(5*time.Millisecond),
		kgo.ProducerBatchMaxBytes(1<<20), kgo.ProducerBatchCompression(b.codec))
	if err != nil {
		return o, err
	}
	defer producers.close()
	consumers, err := t.clients(b.readers, kgo.ConsumeTopics(t.name), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return o, err
	}
	defer consumers.close()
	values := b.values()
	o.valueBytes, o.replicas = len(values[0]), len(t.pids)
	o.usage, err = usageOf(func() (err error) {
		o.cpu, err = t.cpuOf(func() (err error) {
			o.Outcome, err = exchange(ctx, producers, consumers, values)
			return err
		})
		return err
	})
	return o, err
}

// exchange produces for a turn, and waits until every consumer has every record.
func exchange(ctx context.Context, producers, consumers clients, values [][]byte) (workload.Outcome, error) {
	began := time.Now()
	all, ctx := errgroup.WithContext(ctx)
	writers, producing := errgroup.WithContext(ctx) // producing ends when Wait returns
	var total atomic.Int64
	for _, producer := range producers {
		writers.Go(func() error {
			records, err := produceForATurn(ctx, producer, values)
			total.Add(int64(records))
			return err
		})
	}
	all.Go(writers.Wait)
	for _, consumer := range consumers {
		all.Go(func() error {
			consumed := 0
			for producing.Err() == nil { // Drain misses any record that an error withholds
				consumed += consumer.PollFetches(producing).NumRecords()
			}
			return workload.Drain(ctx, consumer, int(total.Load())-consumed, func(*kgo.Record) {})
		})
	}
	err := all.Wait()
	return workload.Outcome{Records: int(total.Load()), Took: time.Since(began)}, err
}

func produceForATurn(ctx context.Context, producer *kgo.Client, values [][]byte) (records int, err error) {
	turn, cancel := context.WithTimeout(ctx, turnTime)
	defer cancel()
	produced := kgo.AbortingFirstErrPromise(producer)
	for first := rand.N(len(values)); turn.Err() == nil; records++ {
		producer.Produce(ctx, kgo.SliceRecord(values[(first+records)%len(values)]), produced.Promise())
	}
	if err := producer.Flush(ctx); err != nil {
		return 0, err
	}
	return records, produced.Err()
}

// besideBulk measures the latency of a small topic while another one is written at full speed.
var besideBulk = scenario{
	name: "200 records/s beside a bulk load", partitions: usualPartitions, bulk: true, run: runBesideBulk,
	figures: []figure{
		{name: "p50 latency", format: "%.1f ms", of: outcome.p50},
		{name: "p99 latency", format: "%.1f ms", of: outcome.p99},
		{name: "bulk throughput", format: "%.0f MB/s", of: outcome.MegabytesPerSecond},
	},
}

func runBesideBulk(ctx context.Context, t topic) (o outcome, err error) {
	const rate, partitions, spareThreads = 200, 3, 8
	// Otherwise the small topic's clients would queue behind the bulk load's in this process.
	runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + spareThreads)
	defer runtime.SetDefaultGOMAXPROCS()
	small, err := t.newTopic(ctx, partitions)
	if err != nil {
		return o, err
	}
	a, err := small.connect(ctx)
	if err != nil {
		return o, err
	}
	var bulk errgroup.Group
	bulk.Go(func() (err error) {
		o, err = plainBulk.run(ctx, t)
		return err
	})
	paced, err := a.paced(ctx, rate, recordsInATurn(rate))
	err = errors.Join(err, bulk.Wait())
	a.close()
	o.Latencies = paced.Latencies
	small.server = t.on("") // the bulk topic keeps the plugins running, so the deletion must not wait for their end
	return o, errors.Join(err, small.delete(ctx))
}
