package lab

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab/verifiableload"
)

// Workload is a load that produces in the background until it is stopped, and is verified afterwards.
type Workload struct {
	*verifiableload.Load
	topic      string
	partitions int32
	options    []kgo.Opt
	stop       func()
	done       sync.WaitGroup
}

// StartWorkload produces about rate records a second, evenly over the
// partitions of topic, which must exist, and over the given number of producers.
func StartWorkload(ctx context.Context, bootstrap []string, topic string, partitions int32, rate, producers int) (*Workload, error) {
	return StartLoad(ctx, verifiableload.Config{Bootstrap: bootstrap, Topic: topic, Partitions: int(partitions), Rate: rate, Producers: producers, Patient: true})
}

// StartLoad is like StartWorkload for any load.
func StartLoad(ctx context.Context, cfg verifiableload.Config) (*Workload, error) {
	l, err := verifiableload.New(cfg)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	w := &Workload{Load: l, topic: cfg.Topic, partitions: int32(cfg.Partitions), options: cfg.Options, stop: cancel}
	w.done.Go(func() { l.Produce(ctx) })
	return w, nil
}

// AwaitProgress waits until count more records were acknowledged.
func (w *Workload) AwaitProgress(ctx context.Context, count int) error {
	want := w.Acked() + count
	return Await(ctx, fmt.Sprintf("%d more acknowledged records", count), func(context.Context) (bool, string) {
		got := w.Acked()
		return got >= want, fmt.Sprintf("%d of %d", got, want)
	})
}

// AwaitEveryPartition waits until each partition has acknowledged a record that was produced after the call.
func (w *Workload) AwaitEveryPartition(ctx context.Context) error {
	since := time.Now()
	return Await(ctx, "an acknowledgement from every partition of "+w.topic, func(context.Context) (bool, string) {
		p := w.Stalled(since)
		return p < 0, fmt.Sprintf("none from partition %d; failures: %v", p, w.Failures())
	})
}

// Stop stops producing, waits for the records in flight, and returns an error if any record has failed.
func (w *Workload) Stop(ctx context.Context) error {
	w.stop()
	w.done.Wait()
	return w.Flush(ctx)
}

// Verify reads the topic through the given brokers and compares it with what
// was acknowledged: every acknowledged record is there, once, at its offset, and
// the records of a producer are in order within each partition.
func (w *Workload) Verify(ctx context.Context, bootstrap ...string) error {
	var errs []error
	for p := range w.partitions {
		records, err := ReadPartition(ctx, bootstrap, w.topic, p, w.options...)
		if err != nil {
			errs = append(errs, fmt.Errorf("read %s-%d: %w", w.topic, p, err))
			continue
		}
		if err := w.Audit(p, records); err != nil {
			errs = append(errs, fmt.Errorf("%s-%d: %w", w.topic, p, err))
		}
	}
	return errors.Join(errs...)
}

// ReadPartition reads a partition from its start to its current end.
func ReadPartition(ctx context.Context, bootstrap []string, topic string, partition int32, options ...kgo.Opt) ([]*kgo.Record, error) {
	client, err := NewClient(options,
		kgo.SeedBrokers(bootstrap...),
		kgo.AlwaysRetryEOF(), // a killed broker may hang up on the first request
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}),
		kgo.FetchMaxWait(100*time.Millisecond),
		kgo.MetadataMinAge(50*time.Millisecond),
	)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	end, err := endOffset(ctx, client, topic, partition)
	if err != nil {
		return nil, err
	}
	var out []*kgo.Record
	for next := int64(0); next < end; {
		fetches := client.PollFetches(ctx)
		if err := fatal(fetches); err != nil {
			return nil, err
		}
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Offset < end {
				out = append(out, r)
			}
			next = r.Offset + 1
		})
	}
	return out, nil
}

// fatal returns the first error that polling again will not resolve.
func fatal(fetches kgo.Fetches) error {
	for _, e := range fetches.Errors() {
		if !kerr.IsRetriable(e.Err) {
			return e.Err
		}
	}
	return nil
}
