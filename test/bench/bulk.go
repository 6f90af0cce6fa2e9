package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/quorate/quorate/cmd/lab/benchload"
)

// bulkLoad is producers that batch, and send as fast as the server acknowledges. A field that is zero has its usual value.
type bulkLoad struct {
	values     func() [][]byte // usually random, with recordBytes each
	codec      kgo.CompressionCodec
	keyed      bool // each record has a key, so batches are small
	linger     time.Duration
	partitions int
	producers  int
	readers    int // each reads every record
	behind     int // the records that the topic has before the readers and the turn start
}

const (
	usualProducers = 2
	usualLinger    = 5 * time.Millisecond
	// bulkBuffer is how many records all producers together may have in flight. It keeps the end of a turn short.
	bulkBuffer = 100_000
	keyBytes   = 16
	// maxLagBytes is how far a reader that keeps up may be behind, including the records in flight.
	maxLagBytes = 150_000_000
	leashStep   = 100 // records
)

var (
	plainBulk   bulkLoad
	usualValues = randomValues(recordBytes)
)

// scenario returns the load with targets for its throughput, its CPU, and the bytes that it writes.
func (b bulkLoad) scenario(name string, speed, cpu, written target) scenario {
	return scenario{
		name: name, partitions: cmp.Or(b.partitions, usualPartitions), bulk: true, saturates: true, run: b.run,
		figures: []figure{
			throughput(speed),
			{"CPU per GB", "%.2f s", outcome.cpuPerGigabyte, cpu},
			{"bytes written per byte and replica", "%.2f", outcome.writtenPerByte, written},
		},
	}
}

func compressed(name string, codec kgo.CompressionCodec, cpu target) scenario {
	l := bulkLoad{values: jsonEvents, codec: codec}.scenario("JSON events with "+name, target{}, cpu, target{})
	for i := range l.figures {
		l.figures[i].name += " (before compression)"
	}
	return l
}

// catchingUp returns a load whose consumer starts behind, while the producers run. Its figures count what that consumer reads.
func catchingUp(megabytes int) scenario {
	b := bulkLoad{behind: megabytes * 1e6 / recordBytes}
	l := b.scenario(fmt.Sprintf("catching up by %d MB", megabytes), target{}, target{}, target{})
	l.figures = l.figures[:2] // the backlog was written before the turn
	return l
}

// run needs an empty topic.
func (b bulkLoad) run(ctx context.Context, t topic) (o outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := t.preload(ctx, b.behind); err != nil {
		return o, err
	}
	count := cmp.Or(b.producers, usualProducers)
	producers, err := t.clients(count, kgo.DefaultProduceTopic(t.name), kgo.ProducerLinger(cmp.Or(b.linger, usualLinger)),
		kgo.ProducerBatchMaxBytes(1<<20), kgo.ProducerBatchCompression(b.codec), kgo.MaxBufferedRecords(bulkBuffer/count))
	if err != nil {
		return o, err
	}
	defer producers.close()
	consumers, err := t.clients(cmp.Or(b.readers, 1), kgo.ConsumeTopics(t.name), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return o, err
	}
	defer consumers.close()
	values := usualValues()
	if b.values != nil {
		values = b.values()
	}
	o.valueBytes, o.replicas = len(values[0]), len(t.pids)
	o.usage, err = usageOf(func() (err error) {
		o.cpu, err = t.cpuOf(func() (err error) {
			o.Outcome, err = b.exchange(ctx, producers, consumers, values)
			return err
		})
		return err
	})
	return o, err
}

// exchange produces for a turn, and waits until every consumer has every record.
func (b bulkLoad) exchange(ctx context.Context, producers, consumers clients, values [][]byte) (benchload.Outcome, error) {
	began := time.Now()
	all, ctx := errgroup.WithContext(ctx)
	writers, producing := errgroup.WithContext(ctx) // producing ends when Wait returns
	leashes := b.leashes(len(consumers), len(values[0]))
	var total atomic.Int64
	total.Store(int64(b.behind))
	for _, producer := range producers {
		writers.Go(func() error {
			records, err := b.produceForATurn(ctx, producer, values, leashes)
			total.Add(int64(records))
			return err
		})
	}
	all.Go(writers.Wait)
	for i, consumer := range consumers {
		all.Go(func() error {
			consumed := 0
			for producing.Err() == nil { // Drain misses any record that an error withholds
				records := consumer.PollFetches(producing).NumRecords()
				consumed += records
				if leashes != nil {
					leashes[i].Release(int64(records))
				}
			}
			return benchload.Drain(ctx, consumer, int(total.Load())-consumed, func(*kgo.Record) {})
		})
	}
	err := all.Wait()
	return benchload.Outcome{Records: int(total.Load()), Took: time.Since(began)}, err
}

func (b bulkLoad) produceForATurn(ctx context.Context, producer *kgo.Client, values [][]byte, leashes []*semaphore.Weighted) (records int, err error) {
	turn, cancel := context.WithTimeout(ctx, turnTime)
	defer cancel()
	produced := kgo.AbortingFirstErrPromise(producer)
	for first := rand.N(len(values)); turn.Err() == nil; records++ {
		if records%leashStep == 0 && !awaitReaders(turn, leashes) {
			break
		}
		r := kgo.SliceRecord(values[(first+records)%len(values)])
		if b.keyed {
			r.Key = r.Value[:keyBytes]
		}
		producer.Produce(ctx, r, produced.Promise())
	}
	if err := producer.Flush(ctx); err != nil {
		return 0, err
	}
	return records, produced.Err()
}

// leashes returns, for each reader, the number of records by which the producers may be ahead of it. The clients share the
// cores, so the producers would otherwise starve the readers, and every load would become a backlog.
func (b bulkLoad) leashes(readers, valueBytes int) (all []*semaphore.Weighted) {
	if b.behind > 0 {
		return nil
	}
	for range readers {
		all = append(all, semaphore.NewWeighted(int64(maxLagBytes/valueBytes)))
	}
	return all
}

// awaitReaders waits until another leashStep records may be produced. It returns false if the turn ends first.
func awaitReaders(turn context.Context, leashes []*semaphore.Weighted) bool {
	for _, leash := range leashes {
		if err := leash.Acquire(turn, leashStep); err != nil {
			return false
		}
	}
	return true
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
