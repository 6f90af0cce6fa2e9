package main

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/quorate/quorate/cmd/lab/benchload"
)

const recordBytes = benchload.RecordBytes

// An application is a producer and a consumer of one topic.
type application struct {
	topic
	stream *benchload.Stream
}

// outcome is what one turn measured.
type outcome struct {
	benchload.Outcome
	cpu       time.Duration // the servers' CPU time
	megabytes float64       // their memory, if the turn measures it
	fellBack  string        // why the topic left its backend during the turn

	// Set by a bulkLoad:
	valueBytes int // 0 means recordBytes
	replicas   int
	usage      usage
}

// bytes returns the size of all values before compression.
func (o outcome) bytes() float64 {
	return float64(o.Records) * float64(cmp.Or(o.valueBytes, recordBytes))
}

// MegabytesPerSecond returns the throughput of values.
func (o outcome) MegabytesPerSecond() float64 { return o.bytes() / 1e6 / o.Took.Seconds() }

func (o outcome) writtenPerByte() float64 {
	return (o.usage.written + o.usage.dirty) / o.bytes() / float64(o.replicas)
}

func (o outcome) cpuPerGigabyte() float64 {
	return o.cpu.Seconds() / (o.bytes() / 1e9)
}

func (o outcome) p50() float64        { return samples(o.Latencies).median() }
func (o outcome) p99() float64        { return samples(o.Latencies).p99() }
func (o outcome) cpuPercent() float64 { return 100 * o.cpu.Seconds() / o.Took.Seconds() }

func (t topic) newProducer() (*kgo.Client, error) { return benchload.NewProducer(t.client, t.name) }

// connect starts an application at the end of the topic. The caller must close it.
func (t topic) connect(ctx context.Context) (*application, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	s, err := benchload.OpenStream(ctx, t.client, t.name, recordBytes)
	return &application{topic: t, stream: s}, err
}

func (a *application) close() { a.stream.Close() }

// paced produces records at a rate per second, and measures the latency of each.
func (a *application) paced(ctx context.Context, rate, records int) (outcome, error) {
	return a.measure(ctx, func(ctx context.Context) (benchload.Outcome, error) { return a.stream.Paced(ctx, rate, records) })
}

// fullSpeed produces as fast as the server acknowledges.
func (a *application) fullSpeed(ctx context.Context, d time.Duration) (outcome, error) {
	return a.measure(ctx, func(ctx context.Context) (benchload.Outcome, error) { return a.stream.FullSpeed(ctx, d) })
}

// measure adds the servers' CPU time to the outcome of run.
func (a *application) measure(ctx context.Context, run func(context.Context) (benchload.Outcome, error)) (o outcome, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	o.cpu, err = a.cpuOf(func() (err error) {
		o.Outcome, err = run(ctx)
		return err
	})
	return o, err
}
