package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/cmd/quorate/bench"
)

// connections is the number of clients per load. A single client would be the bottleneck.
const connections = "4"

// checkpointed is the time until a large new topic has had its first checkpoint, which is unusually
// expensive because it creates each partition's epoch file.
const checkpointed = 8 * time.Second

// throughputArgs are the arguments of a load without a rate.
func (r *runner) throughputArgs(partitions, recordBytes int, more ...string) []string {
	batch, warmup := "64KiB", r.warmup()
	if partitions >= 1000 {
		batch = strconv.Itoa(recordBytes) // one record per partition, the worst case
		warmup = checkpointed
	}
	return append([]string{
		"-p", strconv.Itoa(partitions), "--record-size", strconv.Itoa(recordBytes), "--batch-size", batch,
		"--connections", connections, "--warmup", warmup.String(), "--duration", (r.seconds() + warmup).String(),
	}, more...)
}

// throughput runs the same load on every variant in turns, and records MB/s, records/s and the server's
// CPU-seconds per GB. more holds additional arguments for the load.
func (r *runner) throughput(ctx context.Context, variants []string, nodes, partitions, recordBytes int, more ...string) (table, error) {
	t := table{}
	err := r.interleave(ctx, variants, func(variant string) error {
		s, err := r.start(ctx, variant, nodes)
		if err != nil {
			return err
		}
		defer s.stop()
		if err := r.fill(ctx, s); err != nil {
			return err
		}
		if err := r.spread(ctx, s, partitions); err != nil {
			return err
		}
		var got bench.ProduceResult
		if err := r.load(ctx, s, &got, "produce", "load", r.throughputArgs(partitions, recordBytes, append(more, "-r", strconv.Itoa(nodes))...)...); err != nil {
			return err
		}
		t.add(variant, "MB/s", got.BytesPerSecond/1e6)
		t.add(variant, "records/s", got.RecordsPerSecond)
		t.add(variant, "CPU-s/GB", got.Server.CPUSecondsPerGB)
		t.add(variant, "client CPU-s/GB", got.ClientCPU/(float64(got.Bytes)/1e9))
		t.add(variant, "peak RSS MB", float64(got.Server.PeakRSSBytes)/1e6)
		t.add(variant, "p99 ms", got.LatencyMillis.P99)
		fmt.Fprintf(r.log, "%-8s %5d partitions, %4d B: %7.1f MB/s, %8.0f records/s, server %.2f, client %.2f CPU-s/GB\n", variant, partitions, recordBytes,
			got.BytesPerSecond/1e6, got.RecordsPerSecond, got.Server.CPUSecondsPerGB, got.ClientCPU/(float64(got.Bytes)/1e9))
		return nil
	})
	return t, err
}

const (
	fillTopic   = "warmup-fill"
	fillRecords = "1200000" // of 1000 bytes: more than the commit log holds
)

// fill warms up a new broker, which zeroes its commit log's files under its first load.
func (r *runner) fill(ctx context.Context, s *server) error {
	if s.cluster == nil {
		return nil
	}
	var got bench.ProduceResult
	return r.load(ctx, s, &got, "produce", fillTopic, "-p", "12", "-r", strconv.Itoa(len(s.pids)), "-n", fillRecords, "--record-size", "1000", "--batch-size", "64KiB", "--connections", connections)
}

// spread creates the load's topic, with a record in each partition.
func (r *runner) spread(ctx context.Context, s *server, partitions int) error {
	if s.cluster == nil {
		return nil
	}
	n := strconv.Itoa(partitions)
	var got bench.ProduceResult
	return r.load(ctx, s, &got, "produce", "load", "-p", n, "-r", strconv.Itoa(len(s.pids)), "-n", n, "--record-size", "100", "--batch-size", "100")
}

// syncLabel returns the label of a mode of wal.sync.
func syncLabel(mode string) string {
	switch mode {
	case "os":
		return "no fsync"
	case "always":
		return "fsync"
	default:
		return "default sync"
	}
}

// goal is what a mode of wal.sync has to reach: a share of the null sink, and CPU-s/GB.
type goal struct{ ratio, cpu float64 }

var produceGoals = map[string]goal{"os": {0.80, 1.0}, "always": {0.70, 1.6}, "": {0.70, 1.6}}

func (g goal) share() string { return fmt.Sprintf(">= %.0f %% of the null sink", 100*g.ratio) }

func produceTwelve(ctx context.Context, r *runner) ([]figure, error) {
	t, err := r.throughput(ctx, append([]string{nullSink}, r.modes...), 1, 12, 1000)
	if err != nil {
		return nil, err
	}
	out := []figure{shown("null sink, 1 KB, 12 partitions", t.line(nullSink), t)}
	for _, mode := range r.modes {
		g, name := produceGoals[mode], "produce 1 KB, 12 partitions, "+syncLabel(mode)
		ratio, cpu := t.ratio(mode, nullSink, "MB/s"), t[mode]["CPU-s/GB"]
		out = append(out,
			judged(name, g.share(), fmt.Sprintf("%.0f %%: %s", 100*ratio, t[mode]["MB/s"].seen("%.0f MB/s")), ratio >= g.ratio, t),
			judged(name, fmt.Sprintf("<= %.1f broker CPU-s/GB", g.cpu), cpu.seen("%.2f"), cpu.median() <= g.cpu, nil))
	}
	return out, nil
}

// produceMade is like produceTwelve, but the client builds each record and partitions it by key, as
// applications do.
func produceMade(ctx context.Context, r *runner) ([]figure, error) {
	t, err := r.throughput(ctx, append([]string{nullSink}, r.modes...), 1, 12, 1000, "--keys", "1000000")
	if err != nil {
		return nil, err
	}
	out := []figure{shown("null sink, 1 KB, 12 partitions, records made one by one", t.line(nullSink)+", "+t[nullSink]["client CPU-s/GB"].seen("client %.2f"), t)}
	for _, mode := range r.modes {
		g, ratio := produceGoals[mode], t.ratio(mode, nullSink, "MB/s")
		out = append(out, judged("produce 1 KB, 12 partitions, records made one by one, "+syncLabel(mode), g.share(),
			fmt.Sprintf("%.0f %%: %s", 100*ratio, t[mode]["MB/s"].seen("%.0f MB/s")), ratio >= g.ratio, t))
	}
	return out, nil
}

// line summarizes a variant's throughput and CPU cost.
func (t table) line(variant string) string {
	return fmt.Sprintf("%s, %s CPU-s/GB", t[variant]["MB/s"].seen("%.0f MB/s"), t[variant]["CPU-s/GB"].seen("%.2f"))
}

func produceSmall(ctx context.Context, r *runner) ([]figure, error) {
	t, err := r.throughput(ctx, append([]string{nullSink}, r.modes...), 1, 12, 100)
	if err != nil {
		return nil, err
	}
	var out []figure
	for _, mode := range r.modes {
		rate := t[mode]["records/s"]
		name := "produce 100 B, 12 partitions, " + syncLabel(mode)
		seen := fmt.Sprintf("%s; %.0f %% of the null sink", inMillions(rate), 100*t.ratio(mode, nullSink, "MB/s"))
		if mode == "os" {
			out = append(out, shown(name, seen, t))
			continue
		}
		out = append(out, judged(name, ">= 1.2 M records/s", seen, rate.median() >= 1.2e6, t))
	}
	return out, nil
}

func inMillions(s samples) string {
	millions := make(samples, len(s))
	for i, v := range s {
		millions[i] = v / 1e6
	}
	return millions.seen("%.2f M records/s")
}

// producePartitions compares the modes of wal.sync when the load is spread.
func producePartitions(partitions int) func(context.Context, *runner) ([]figure, error) {
	return func(ctx context.Context, r *runner) ([]figure, error) {
		t, err := r.throughput(ctx, append([]string{nullSink}, r.modes...), 1, partitions, 1000)
		if err != nil {
			return nil, err
		}
		var out []figure
		name := fmt.Sprintf("produce 1 KB, %s, ", count(partitions, "partition"))
		for _, mode := range r.modes {
			seen := fmt.Sprintf("%s; %.0f %% of the null sink", t.line(mode), 100*t.ratio(mode, nullSink, "MB/s"))
			if mode != "always" || partitions != 1000 || !slices.Contains(r.modes, "os") {
				out = append(out, shown(name+syncLabel(mode), seen, t))
				continue
			}
			ratio := t.ratio("always", "os", "MB/s")
			out = append(out, judged(name+syncLabel(mode), ">= 65 % of no fsync", fmt.Sprintf("%.0f %%: %s", 100*ratio, seen), ratio >= 0.65, t))
		}
		return out, nil
	}
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func produceReplicated(ctx context.Context, r *runner) ([]figure, error) {
	t, err := r.throughput(ctx, r.modes, 3, 12, 1000)
	if err != nil {
		return nil, err
	}
	goals := map[string]float64{"os": 200, "always": 150, "": 150}
	var out []figure
	for _, mode := range r.modes {
		rate := t[mode]["MB/s"]
		out = append(out, judged("three nodes, RF 3, acks=all, "+syncLabel(mode), fmt.Sprintf(">= %.0f MB/s", goals[mode]), t.line(mode), rate.median() >= goals[mode], t))
	}
	return out, nil
}

// consume reads what was produced a moment ago, from the page cache.
func consume(ctx context.Context, r *runner) ([]figure, error) {
	t := table{}
	records := strconv.Itoa(choose(r, 1_000_000, 3_000_000))
	for range r.rounds() {
		if err := r.consumeOnce(ctx, t, records); err != nil {
			return nil, err
		}
	}
	cpu := t["consume"]["CPU-s/GB"]
	return []figure{judged("consume 1 KB, 12 partitions", "<= 0.75 broker CPU-s/GB", fmt.Sprintf("%s; %s", cpu.seen("%.2f"), t["consume"]["MB/s"].seen("%.0f MB/s")), cpu.median() <= 0.75, t)}, nil
}

func (r *runner) consumeOnce(ctx context.Context, t table, records string) error {
	s, err := r.start(ctx, r.modes[0], 1)
	if err != nil {
		return err
	}
	defer s.stop()
	var sent bench.ProduceResult
	if err := r.load(ctx, s, &sent, "produce", "load", "-p", "12", "--record-size", "1000", "--batch-size", "64KiB", "-n", records, "--connections", connections); err != nil {
		return err
	}
	var got bench.ConsumeResult
	if err := r.load(ctx, s, &got, "consume", "load", "--connections", connections); err != nil {
		return err
	}
	if got.Records != sent.Records {
		return fmt.Errorf("%d records were produced and %d read", sent.Records, got.Records)
	}
	t.add("consume", "MB/s", got.BytesPerSecond/1e6)
	t.add("consume", "CPU-s/GB", got.Server.CPUSecondsPerGB)
	t.add("consume", "client CPU-s/GB", got.ClientCPU/(float64(got.Bytes)/1e9))
	fmt.Fprintf(r.log, "consume  %7.1f MB/s, server %.2f CPU-s/GB\n", got.BytesPerSecond/1e6, got.Server.CPUSecondsPerGB)
	return nil
}
