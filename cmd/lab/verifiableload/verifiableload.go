package verifiableload

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

// valuePrefix precedes a record's number. Of n producers, producer i writes the numbers i, i+n, i+2n and so on.
const valuePrefix = "order "

// Config says what to write, and where.
type Config struct {
	Bootstrap  []string
	Topic      string // must exist and contain only this load
	Partitions int
	Rate       int // records a second, over all partitions
	Producers  int // 0: one
	Padding    int // random bytes after each record's number
	// Patient clients wait for a silent broker about as long as an application would. Others abandon it within a second
	// or two, so that their own timeouts add little to an outage.
	Patient bool
	// Options are added to those of every client, for example to log in. Only patient clients take a dialer.
	Options []kgo.Opt
}

// Load writes numbered records at a steady rate, idempotently and with acks=all. Call either Run, or Produce and then
// Flush. The other methods may be called from any goroutine meanwhile.
type Load struct {
	*acks
	cfg     Config
	clients []*kgo.Client
	ledger  *ledger
}

// New returns a load that has not been started.
func New(cfg Config) (*Load, error) {
	cfg.Producers = max(1, cfg.Producers)
	l := &Load{acks: newAcks(cfg.Partitions), cfg: cfg, ledger: newLedger(cfg.Partitions, cfg.Producers)}
	for range cfg.Producers {
		client, err := cfg.connect(kgo.DefaultProduceTopic(cfg.Topic), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
		if err != nil {
			l.close()
			return nil, err
		}
		l.clients = append(l.clients, client)
	}
	return l, nil
}

// connect returns a client that survives any failure of the cluster.
func (c Config) connect(options ...kgo.Opt) (*kgo.Client, error) {
	options = append(options,
		kgo.SeedBrokers(c.Bootstrap...),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.AlwaysRetryEOF(), // a killed broker may hang up on the first request
		kgo.MetadataMinAge(50*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }),
	)
	options = append(options, c.Options...)
	if c.Patient {
		return kgo.NewClient(append(options, kgo.RequestTimeoutOverhead(5*time.Second))...)
	}
	d := newDialer()
	return kgo.NewClient(append(options, kgo.Dialer(d.dial), kgo.WithHooks(d),
		kgo.MetadataMaxAge(time.Second), kgo.RequestTimeoutOverhead(time.Second), kgo.ProduceRequestTimeout(time.Second))...)
}

func (l *Load) close() {
	for _, client := range l.clients {
		client.Close()
	}
	l.end()
}

// Run produces and reads until ctx ends. It returns an error if the records cannot be read because
// of a permanent failure.
func (l *Load) Run(ctx context.Context) error {
	defer l.close()
	g, ctx := errgroup.WithContext(ctx)
	for producer := range l.clients {
		g.Go(func() error { l.produce(ctx, producer, ctx.Done()); return nil })
	}
	g.Go(func() error { return l.ledger.follow(ctx, l.cfg) })
	return g.Wait()
}

// Produce produces until ctx ends, and keeps every acknowledgement for Audit. Records in flight outlive ctx.
func (l *Load) Produce(ctx context.Context) {
	var producers sync.WaitGroup
	for producer := range l.clients {
		producers.Go(func() { l.produce(context.WithoutCancel(ctx), producer, ctx.Done()) })
	}
	producers.Wait()
}

// Flush waits until every record has been acknowledged or has failed, and closes the clients. A failed record is an
// error: an idempotent producer retries for as long as its cluster lives.
func (l *Load) Flush(ctx context.Context) error {
	var errs []error
	for _, client := range l.clients {
		errs = append(errs, client.Flush(ctx))
	}
	l.close()
	return errors.Join(append(errs, l.Failures())...)
}

// produce writes until stop is closed. While the cluster is down, pending records are limited by the client's buffer.
func (l *Load) produce(ctx context.Context, producer int, stop <-chan struct{}) {
	tick := time.NewTicker(time.Second * time.Duration(l.cfg.Producers) / time.Duration(l.cfg.Rate))
	defer tick.Stop()
	for n := 0; ; n++ {
		select {
		case <-tick.C:
		case <-stop:
			return
		}
		number, sent := int64(n*l.cfg.Producers+producer), time.Now()
		r := &kgo.Record{Partition: int32(n % l.cfg.Partitions), Value: valueOf(number, l.cfg.Padding)}
		l.clients[producer].Produce(ctx, r, func(r *kgo.Record, err error) {
			if err != nil {
				l.fail(fmt.Errorf("record %d: %w", number, err))
				return
			}
			l.ledger.acknowledge(r.Partition, r.Offset, number)
			l.add(r.Partition, sent)
		})
	}
}

// valueOf returns a record's value. The padding is random, so that compression does not remove it.
func valueOf(number int64, padding int) []byte {
	value := strconv.AppendInt([]byte(valuePrefix), number, 10)
	if padding == 0 {
		return value
	}
	random := make([]byte, padding)
	rand.Read(random)
	return slices.Concat(value, []byte{0}, random)
}

// numberOf returns the number that produce gave to a record.
func numberOf(value []byte) (int64, bool) {
	value, _, _ = bytes.Cut(value, []byte{0})
	digits, ok := strings.CutPrefix(string(value), valuePrefix)
	n, err := strconv.ParseUint(digits, 10, 63)
	return int64(n), ok && err == nil
}

// Audit compares all records of a partition with the acknowledgements that Produce has received, and returns the first
// violation. It may be called repeatedly.
func (l *Load) Audit(partition int32, records []*kgo.Record) error {
	return l.ledger.audit(partition, records)
}

// Settle waits until everything acknowledged so far has been read back, and returns the violations found so far.
func (l *Load) Settle(ctx context.Context) (Faults, error) { return l.ledger.settle(ctx) }

// Ends returns, by partition, the offset after the last acknowledged record.
func (l *Load) Ends() []int64 { return l.ledger.ends() }

// Broken returns the violations found so far.
func (l *Load) Broken() Faults { return l.ledger.broken() }

// Open returns how many acknowledged records have not been read back yet.
func (l *Load) Open() int { return l.ledger.open() }
