package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"
)

const (
	smallTopic  = 12
	largeTopic  = 5000
	trickleRate = 200 // records per second
)

// recordCost compares the CPU time of a record in a small topic and in a large one.
func recordCost(ctx context.Context, r *runner) ([]figure, error) {
	t := table{}
	for _, partitions := range []int{smallTopic, largeTopic} {
		if err := r.measureRecords(ctx, partitions, t); err != nil {
			return nil, fmt.Errorf("among %d partitions: %w", partitions, err)
		}
	}
	name := fmt.Sprintf("a record among %d partitions and among %d: CPU-ms", largeTopic, smallTopic)
	return []figure{growth(name, 1.5, t, largeTopic, smallTopic, "record")}, nil
}

// measureRecords adds samples from a new cluster. The records go to all partitions in turn.
func (r *runner) measureRecords(ctx context.Context, partitions int, t table) error {
	s, err := r.startQuorate(ctx, r.binary, "always", 3)
	if err != nil {
		return err
	}
	defer s.stop()
	if err := s.cluster.CreateTopic(ctx, s.cluster.Node(1), "load", int32(partitions), 3, nil); err != nil {
		return err
	}
	producer, err := kgo.NewClient(kgo.SeedBrokers(s.bootstrap...), kgo.DefaultProduceTopic("load"), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return err
	}
	defer producer.Close()
	consumer, err := kgo.NewClient(kgo.SeedBrokers(s.bootstrap...), kgo.ConsumeTopics("load"), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return err
	}
	defer consumer.Close()
	if err := s.awaitIdle(ctx); err != nil {
		return err
	}
	if err := trickle(ctx, producer, consumer, trickleRate); err != nil { // connects both clients
		return err
	}
	defer r.profile(ctx, s, fmt.Sprint("records-", partitions), 0)()
	const records = 5 * trickleRate
	for range choose(r, 3, 15) {
		cpu, err := s.cpuOf(func() error { return trickle(ctx, producer, consumer, records) })
		if err != nil {
			return err
		}
		t.add(strconv.Itoa(partitions), "record", cpu.Seconds()*1000/records)
		fmt.Fprintf(r.log, "%4d partitions, a record: %v\n", partitions, cpu/records)
	}
	return nil
}

// trickle produces records of 1 KB at trickleRate, and returns when they have been consumed.
func trickle(ctx context.Context, producer, consumer *kgo.Client, records int) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		for left := records; left > 0; {
			fetches := consumer.PollFetches(gctx)
			if err := fetches.Err(); err != nil {
				return err
			}
			left -= fetches.NumRecords()
		}
		return nil
	})
	began, value := time.Now(), make([]byte, 1000)
	for n := 0; n < records && pause(gctx, time.Until(began.Add(time.Duration(n)*time.Second/trickleRate))) == nil; n++ {
		g.Go(func() error { return producer.ProduceSync(gctx, &kgo.Record{Value: value}).FirstErr() })
	}
	return g.Wait()
}
