package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const recordBytes = 1000

// An application is a producer and a consumer of one topic. The producer is idempotent, uses acks=all, does
// not linger or compress, and writes to all partitions in turn.
type application struct {
	topic
	producer, consumer *kgo.Client
	epoch              time.Time // records carry the time since then
}

// outcome is what one turn measured.
type outcome struct {
	records   int
	took, cpu time.Duration // until the consumer had the last record; the servers' CPU time
	latencies samples       // in milliseconds, from when a record was due until the consumer had it
}

func (o outcome) megabytesPerSecond() float64 {
	return float64(o.records) * recordBytes / 1e6 / o.took.Seconds()
}

func (o outcome) cpuPerGigabyte() float64 {
	return o.cpu.Seconds() / (float64(o.records) * recordBytes / 1e9)
}

func (o outcome) p99() float64        { return o.latencies.p99() }
func (o outcome) cpuPercent() float64 { return 100 * o.cpu.Seconds() / o.took.Seconds() }

func (t topic) newProducer() (*kgo.Client, error) {
	return t.client(kgo.DefaultProduceTopic(t.name), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.MaxBufferedRecords(10_000))
}

// connect starts an application at the end of the topic. The caller must close it.
func (t topic) connect(ctx context.Context) (a *application, err error) {
	ends, err := t.ends(ctx)
	if err != nil {
		return nil, err
	}
	a = &application{topic: t, epoch: time.Now()}
	if a.producer, err = t.newProducer(); err != nil {
		return nil, err
	}
	a.consumer, err = t.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{t.name: ends}), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		a.producer.Close()
		return nil, err
	}
	if _, err := a.paced(ctx, 500, 100); err != nil { // opens the connections and the fetch sessions
		a.close()
		return nil, err
	}
	return a, nil
}

func (a *application) close() {
	a.producer.Close()
	a.consumer.Close()
}

// paced produces records at a rate per second, and measures the latency of each.
func (a *application) paced(ctx context.Context, rate, records int) (outcome, error) {
	var latencies samples
	o, err := a.measure(ctx, func(ctx context.Context) (int, error) {
		produced, began := kgo.AbortingFirstErrPromise(a.producer), time.Since(a.epoch)
		for n := range records {
			due := began + time.Duration(n)*time.Second/time.Duration(rate)
			if err := pause(ctx, due-time.Since(a.epoch)); err != nil {
				return 0, err
			}
			value := make([]byte, recordBytes)
			binary.BigEndian.PutUint64(value, uint64(due))
			a.producer.Produce(ctx, kgo.SliceRecord(value), produced.Promise())
		}
		return records, produced.Err()
	}, func(r *kgo.Record) {
		latencies = append(latencies, 1000*(time.Since(a.epoch)-time.Duration(binary.BigEndian.Uint64(r.Value))).Seconds())
	})
	o.latencies = latencies
	return o, err
}

// fullSpeed produces as fast as the server acknowledges.
func (a *application) fullSpeed(ctx context.Context, d time.Duration) (outcome, error) {
	began := time.Now()
	return a.measure(ctx, func(ctx context.Context) (int, error) {
		return flood(ctx, a.producer, func(int) bool { return time.Since(began) < d })
	}, func(*kgo.Record) {})
}

// flood produces records for as long as more reports true, and returns their number once all are acknowledged.
func flood(ctx context.Context, producer *kgo.Client, more func(records int) bool) (records int, err error) {
	produced, value := kgo.AbortingFirstErrPromise(producer), make([]byte, recordBytes)
	for ; more(records) && ctx.Err() == nil; records++ {
		producer.Produce(ctx, kgo.SliceRecord(value), produced.Promise())
	}
	return records, produced.Err()
}

// measure runs produce, which returns its number of records, until the consumer has passed them all to each.
func (a *application) measure(ctx context.Context, produce func(context.Context) (int, error), each func(*kgo.Record)) (o outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	o.cpu, err = a.cpuOf(func() error {
		began, failure := time.Now(), make(chan error, 1)
		defer func() { o.took = time.Since(began) }()
		producing, produced := context.WithCancel(ctx)
		go func() {
			defer produced()
			records, err := produce(ctx)
			o.records = records
			failure <- err
		}()
		consumed := 0
		for producing.Err() == nil { // a record that an error withholds is missed below
			fetches := a.consumer.PollFetches(producing)
			fetches.EachRecord(each)
			consumed += fetches.NumRecords()
		}
		if err := <-failure; err != nil {
			return err
		}
		return consume(ctx, a.consumer, o.records-consumed, each)
	})
	return o, err
}

// consume waits for a number of records.
func consume(ctx context.Context, consumer *kgo.Client, records int, each func(*kgo.Record)) error {
	for records > 0 {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return fmt.Errorf("%d records were not consumed: %w", records, err)
		}
		fetches.EachRecord(each)
		records -= fetches.NumRecords()
	}
	return nil
}
