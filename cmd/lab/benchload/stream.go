package benchload

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/core/sleep"
)

const (
	// RecordBytes is the size of Flood's values, and the usual size of a Stream's.
	RecordBytes = 1000
	// bufferedRecords is how many records of that size a producer keeps unacknowledged.
	bufferedRecords = 10_000
)

// Connect returns a client of a cluster, with further options.
type Connect func(...kgo.Opt) (*kgo.Client, error)

// Stream is a producer and a consumer of one topic, as an application would use them. It reads back every record, and
// fails with a *MismatchError unless they arrive as they were acknowledged. It is not safe for concurrent use.
type Stream struct {
	producer, consumer *kgo.Client
	epoch              time.Time // records carry the time since then
	values             *randomValues
}

// Outcome is what one run of a Stream measured.
type Outcome struct {
	Records int
	Took    time.Duration // until the consumer had the last record
	// Latencies run from when a record was due until the consumer had it, and Acks until it was acknowledged. They are
	// in milliseconds, and only Paced measures them.
	Latencies, Acks []float64
}

// NewProducer returns a producer that is idempotent, uses acks=all, does not linger or compress, and writes to all
// partitions in turn.
func NewProducer(connect Connect, topic string) (*kgo.Client, error) {
	return newBufferedProducer(connect, topic, bufferedRecords)
}

func newBufferedProducer(connect Connect, topic string, buffered int) (*kgo.Client, error) {
	return connect(kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.MaxBufferedRecords(buffered))
}

// OpenStream starts a stream at the end of a topic that has no other producer. Its values are random, and have
// between 8 bytes and a batch's limit of 1 MB. The caller must close it.
func OpenStream(ctx context.Context, connect Connect, topic string, valueBytes int) (s *Stream, err error) {
	s = &Stream{epoch: time.Now(), values: newRandomValues(valueBytes)}
	buffered := bufferedRecords * RecordBytes / max(valueBytes, RecordBytes) // or large values would take minutes to flush
	if s.producer, err = newBufferedProducer(connect, topic, buffered); err != nil {
		return nil, err
	}
	ends, err := kadm.NewClient(s.producer).ListEndOffsets(ctx, topic)
	if err = errors.Join(err, ends.Error()); err == nil {
		s.consumer, err = connect(kgo.ConsumePartitions(ends.KOffsets()), kgo.FetchMaxWait(500*time.Millisecond))
	}
	if err != nil {
		s.producer.Close()
		return nil, fmt.Errorf("consume %s from its end: %w", topic, err)
	}
	warmup := max(100, len(ends[topic])) // opens the connections and the fetch sessions, and writes to every partition
	if _, err := s.Paced(ctx, 5*warmup, warmup); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Close closes both clients.
func (s *Stream) Close() {
	s.producer.Close()
	s.consumer.Close()
}

// Paced produces records at a rate per second, and measures the latency of each.
func (s *Stream) Paced(ctx context.Context, rate, records int) (Outcome, error) {
	var latencies []float64
	acks := make([]float64, records)
	o, err := s.run(ctx, func(acked tally) (int, error) {
		produced, began := kgo.AbortingFirstErrPromise(s.producer), time.Since(s.epoch)
		for n := range records {
			due := began + time.Duration(n)*time.Second/time.Duration(rate)
			if !sleep.For(ctx, due-time.Since(s.epoch)) {
				return 0, ctx.Err()
			}
			value, promise := slices.Clone(s.values.next()), produced.Promise()
			binary.BigEndian.PutUint64(value, uint64(due))
			s.producer.Produce(ctx, kgo.SliceRecord(value), func(r *kgo.Record, err error) {
				acks[n] = s.age(r)
				acked.add(r)
				promise(r, err)
			})
		}
		return records, acknowledged(ctx, s.producer, produced)
	}, func(r *kgo.Record) { latencies = append(latencies, s.age(r)) })
	if err != nil {
		return Outcome{}, err
	}
	o.Latencies, o.Acks = latencies, acks
	return o, nil
}

// age returns the milliseconds since a record of Paced was due.
func (s *Stream) age(r *kgo.Record) float64 {
	return 1000 * (time.Since(s.epoch) - time.Duration(binary.BigEndian.Uint64(r.Value))).Seconds()
}

// FullSpeed produces for d, as fast as the cluster acknowledges.
func (s *Stream) FullSpeed(ctx context.Context, d time.Duration) (Outcome, error) {
	began := time.Now()
	return s.run(ctx, func(acked tally) (int, error) {
		return flood(ctx, s.producer, s.values.next, acked.add, func(int) bool { return time.Since(began) < d })
	}, func(*kgo.Record) {})
}

// run calls produce, which adds its records to a tally and returns their number. It waits until the consumer has passed
// them all to each.
func (s *Stream) run(ctx context.Context, produce func(tally) (int, error), each func(*kgo.Record)) (o Outcome, err error) {
	began, failure := time.Now(), make(chan error, 1)
	acked, consumed := tally{}, tally{}
	consume := func(r *kgo.Record) {
		each(r)
		consumed.add(r)
	}
	producing, produced := context.WithCancel(ctx)
	go func() {
		defer produced()
		records, err := produce(acked)
		o.Records = records
		failure <- err
	}()
	for producing.Err() == nil { // a record that an error withholds is missed below
		s.consumer.PollFetches(producing).EachRecord(consume)
	}
	if err := <-failure; err != nil {
		return Outcome{}, err
	}
	for !consumed.reaches(acked) {
		fetches := s.consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return Outcome{}, fmt.Errorf("%d acknowledged records were not consumed: %w", o.Records-consumed.records(), err)
		}
		fetches.EachRecord(consume)
	}
	o.Took = time.Since(began)
	return o, consumed.match(acked)
}

// Flood produces records for as long as more reports true, and returns their number once all are acknowledged. The
// values are zeros.
func Flood(ctx context.Context, producer *kgo.Client, more func(records int) bool) (records int, err error) {
	zeros := make([]byte, RecordBytes)
	return flood(ctx, producer, func() []byte { return zeros }, func(*kgo.Record) {}, more)
}

// flood passes each record to answered, one at a time, once the cluster has answered for it.
func flood(ctx context.Context, producer *kgo.Client, value func() []byte, answered func(*kgo.Record), more func(records int) bool) (records int, err error) {
	produced := kgo.AbortingFirstErrPromise(producer)
	for ; more(records) && ctx.Err() == nil; records++ {
		promise := produced.Promise()
		producer.Produce(ctx, kgo.SliceRecord(value()), func(r *kgo.Record, err error) {
			answered(r)
			promise(r, err)
		})
	}
	return records, acknowledged(ctx, producer, produced)
}

// acknowledged waits for all promises. An idempotent producer keeps retrying the records that it has sent even after
// their context has ended, so only Flush ends the wait for a dead cluster.
func acknowledged(ctx context.Context, producer *kgo.Client, produced *kgo.FirstErrPromise) error {
	if err := producer.Flush(ctx); err != nil {
		return err
	}
	return produced.Err()
}

// Drain passes a number of records to each.
func Drain(ctx context.Context, consumer *kgo.Client, records int, each func(*kgo.Record)) error {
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
