package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/quorate/quorate/cmd/quorate/bench"
)

// A turn is one server's time under a load, with a topic of its own.
type turn struct {
	*contest
	variant, topic string
	kind           turnKind
}

const turnPartitions = 12

// turnKind says what a turn records.
type turnKind int

const (
	warmup   turnKind = iota // nothing
	measured                 // what the client saw, and the brokers' CPU time
	profiled                 // only a CPU profile, because profiling can add 0.2 s to the slowest request
)

// duration is the length of a load. It covers a checkpoint interval.
func (t turn) duration() time.Duration { return t.r.seconds() + 2*time.Second }

// produce runs the Java producer, at full speed if rate is 0.
func (t turn) produce(ctx context.Context, load string, recordBytes, rate int, settings ...any) (outcome, error) {
	return t.observe(ctx, load, func() (outcome, error) {
		return t.java.run(ctx, t.servers[t.variant], "produce", append([]any{t.topic, recordBytes, rate, t.duration().Milliseconds()}, settings...)...)
	})
}

// consume runs the Java consumer until it has read this many records of the topic.
func (t turn) consume(ctx context.Context, load string, records int64) error {
	_, err := t.observe(ctx, load, func() (outcome, error) {
		return t.java.run(ctx, t.servers[t.variant], "consume", t.topic, records)
	})
	return err
}

// produceNatively runs quorate bench with records of 1 KB.
func (t turn) produceNatively(ctx context.Context, load string, args ...string) error {
	args = append(args, "--record-size", "1000", "--connections", connections, "--warmup", "500ms")
	_, err := t.observe(ctx, load, func() (outcome, error) {
		var got bench.ProduceResult
		if err := t.r.runLoad(ctx, t.servers[t.variant], &got, "produce", t.topic, args...); err != nil {
			return outcome{}, err
		}
		l := got.LatencyMillis
		return outcome{Bytes: got.Bytes, Seconds: got.Seconds, P50: l.P50, P99: l.P99, Max: l.Max, cpu: got.Server.CPUSeconds}, nil
	})
	return err
}

// observe runs a load, and records what the kind of turn asks for.
func (t turn) observe(ctx context.Context, load string, run func() (outcome, error)) (outcome, error) {
	if t.kind == profiled {
		done := make(chan error)
		go func() { done <- t.profile(ctx, load) }()
		o, err := run()
		if failure := <-done; failure != nil { // not worth the measured turns
			fmt.Fprintf(t.r.log, "cannot profile %s: %v\n", load, failure)
		}
		return o, err
	}
	before, err := readCPUTimes()
	if err != nil {
		return outcome{}, err
	}
	stall := t.r.watchDisk()
	o, err := run()
	o.stall = stall()
	after, readErr := readCPUTimes()
	o.steal = after.stealSince(before)
	return o, t.record(load, o, errors.Join(err, readErr))
}

// profile records the CPU time of each stage, over all nodes.
func (t turn) profile(ctx context.Context, load string) error {
	s := t.servers[t.variant]
	p, err := profileCluster(ctx, s.cluster, t.duration())
	if err != nil {
		return err
	}
	t.seen[load][profileVariant] = recordPath.timeByStage(p)
	return t.r.saveProfile(fmt.Sprint(count(len(s.pids), "node"), " ", load), p)
}

// record keeps the outcome of a load unless it failed, and returns err.
func (t turn) record(load string, o outcome, err error) error {
	if err != nil || t.kind != measured {
		return err
	}
	if t.seen[load] == nil {
		t.seen[load] = table{}
	}
	gb := float64(o.Bytes) / 1e9
	values := map[string]float64{
		"MB/s": 1e3 * gb / o.Seconds, "CPU-s/GB": o.cpu / gb, "ms p50": o.P50, "ms p99": o.P99, "ms max": o.Max,
		"ms request": o.Request, "ms paused": o.Paused, "ms stall": float64(o.stall.Milliseconds()), "% steal": 100 * o.steal,
	}
	fmt.Fprintf(t.r.log, "%-36s %-9s", load, t.variant)
	for _, unit := range slices.Sorted(maps.Keys(values)) {
		t.seen[load].add(t.variant, unit, values[unit])
		fmt.Fprintf(t.r.log, " %7.2f %s", values[unit], unit)
	}
	fmt.Fprintln(t.r.log)
	return nil
}
