package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab/benchload"
)

// A scenario is a load: something that applications do.
type scenario struct {
	name       string
	partitions int
	bulk       bool // it writes gigabytes, so each turn gets a topic of its own
	noisy      bool // its turns vary widely, so it gets twice as many
	saturates  bool // its outcomes have the machine's usage, from which the table names the limit
	run        func(context.Context, topic) (outcome, error)
	figures    []figure
}

// A figure is what a load reports.
type figure struct {
	name, format string
	of           func(outcome) float64
	target       target
}

func (f figure) values(turns []outcome) (values samples) {
	for _, o := range turns {
		values = append(values, f.of(o))
	}
	return values
}

const usualPartitions = 12

var (
	oneNodeLoads = []scenario{
		plainBulk.scenario("full speed", target{atLeast: 1.15}, target{atMost: 0.5}, target{atMost: 1.1}),
		bulkLoad{readers: 8}.scenario("eight readers", target{atLeast: 0.9}, target{atMost: 0.8}, target{}),
		bulkLoad{values: randomValues(100)}.scenario("100-byte records", target{atLeast: 0.9}, target{atMost: 0.85}, target{}),
		compressed("lz4", kgo.Lz4Compression(), target{atMost: 1.3}),
		compressed("zstd", kgo.ZstdCompression(), target{atMost: 1}),
		compressed("gzip", kgo.GzipCompression(), target{atMost: 1}),
		bulkLoad{keyed: true, partitions: 288, linger: time.Millisecond}.
			scenario("keys over 288 partitions", target{atLeast: 1}, target{atMost: 0.75}, target{}),
		bulkLoad{keyed: true, partitions: 48, producers: 50}.
			scenario("50 producers, keys over 48 partitions", target{}, target{atMost: 0.55}, target{}),
		catchingUp(900),
		besideBulk,
		atRate(5000, usualPartitions, target{}),
		atRate(200, usualPartitions, target{}),
		backlog(900, target{atLeast: 1}),
	}
	threeNodeLoads = []scenario{
		plainBulk.scenario("full speed", target{atLeast: 1.2}, target{atMost: 0.4}, target{atMost: 1.1}),
		besideBulk,
		manyProducers(500, 5000),
		atRate(5000, usualPartitions, target{}),
		atRate(200, usualPartitions, target{}),
		backlog(400, target{}),
		atRate(200, 1000, target{atMost: 0.5}),
	}
)

// fullSpeed has one producer that does not linger, like the load of quorate compare.
var fullSpeed = scenario{
	name: "one producer at full speed", partitions: usualPartitions, bulk: true, noisy: true,
	run: connected(func(ctx context.Context, a *application) (outcome, error) { return a.fullSpeed(ctx, turnTime) }),
	figures: []figure{
		{name: "throughput", format: "%.0f MB/s", of: outcome.MegabytesPerSecond},
		{name: "CPU per GB", format: "%.2f s", of: outcome.cpuPerGigabyte},
	},
}

// atRate returns a load of this many records per second.
func atRate(rate, partitions int, t target) scenario {
	name := fmt.Sprintf("%d records/s", rate)
	if partitions != usualPartitions {
		name += fmt.Sprintf(" on %d partitions", partitions)
	}
	return scenario{
		name: name, partitions: partitions,
		run: connected(func(ctx context.Context, a *application) (outcome, error) {
			return a.paced(ctx, rate, recordsInATurn(rate))
		}),
		figures: []figure{{"p99 latency", "%.1f ms", outcome.p99, t}, {"CPU", "%.0f %% of a core", outcome.cpuPercent, t}},
	}
}

func recordsInATurn(rate int) int { return int(float64(rate) * turnTime.Seconds()) }

func connected(run func(context.Context, *application) (outcome, error)) func(context.Context, topic) (outcome, error) {
	return func(ctx context.Context, t topic) (outcome, error) {
		a, err := t.connect(ctx)
		if err != nil {
			return outcome{}, err
		}
		defer a.close()
		return run(ctx, a)
	}
}

// backlog returns a load in which the consumer starts after the producer has finished. Only reading is measured.
func backlog(megabytes int, t target) scenario {
	return scenario{
		name: fmt.Sprintf("reading a backlog of %d MB", megabytes), partitions: usualPartitions, bulk: true,
		run: func(ctx context.Context, t topic) (outcome, error) {
			return readBacklog(ctx, t, megabytes*1e6/recordBytes)
		},
		figures: []figure{throughput(t), {name: "CPU per GB", format: "%.2f s", of: outcome.cpuPerGigabyte}},
	}
}

func readBacklog(ctx context.Context, t topic, records int) (outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := t.preload(ctx, records); err != nil {
		return outcome{}, err
	}
	began := time.Now()
	consumer, err := t.client(kgo.ConsumeTopics(t.name))
	if err != nil {
		return outcome{}, err
	}
	defer consumer.Close()
	cpu, err := t.cpuOf(func() error { return benchload.Drain(ctx, consumer, records, func(*kgo.Record) {}) })
	return outcome{Records: records, Took: time.Since(began), cpu: cpu}, err
}

// preload writes records that no consumer reads yet, and waits until the server is idle.
func (t topic) preload(ctx context.Context, records int) error {
	if records == 0 {
		return nil
	}
	producer, err := t.newProducer()
	if err != nil {
		return err
	}
	defer producer.Close()
	if _, err := benchload.Flood(ctx, producer, func(n int) bool { return n < records }); err != nil {
		return err
	}
	return t.awaitIdle(ctx)
}
