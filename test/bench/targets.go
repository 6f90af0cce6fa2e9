package main

import (
	"context"
	"fmt"
	"slices"
)

// The loads under which Quorate is compared with Apache Kafka.
const (
	smallRecords  = "Java producer, 200 B"
	largeRecords  = "Java producer, 1 KB"
	consuming     = "Java consumer, 1 KB"
	rereading     = "Java consumer, 1 KB, second read"
	burst         = "64 KiB batches at full speed"
	afterBurst    = "20 000 records/s after that burst"
	singleRecords = "20 000 one-record requests/s"
	steady        = "5000 records/s"
)

// The variants of a heat: Quorate runs with its default durability, or in every mode of wal.sync.
var (
	fixedRate = []string{kafkaOS, "always", minimal}
	fullSpeed = []string{kafkaOS, "always", minimal, writeTwice}
	allModes  = []string{kafkaOS, "always", "interval", "os", minimal, writeTwice}
)

// producing is a heat of the Java producer with its default settings.
func producing(load string, variants []string, recordBytes, rate int) heat {
	return heat{load, variants, func(ctx context.Context, t turn) error {
		_, err := t.produce(ctx, load, recordBytes, rate)
		return err
	}}
}

func produceAndConsume(ctx context.Context, t turn) error {
	sent, err := t.produce(ctx, largeRecords, 1000, 0)
	if err != nil || isMinimal(t.variant) {
		return err
	}
	records := sent.Bytes / 1000
	if err := t.consume(ctx, consuming, records); err != nil || t.variant == kafkaOS {
		return err
	}
	return t.consume(ctx, rereading, records) // the first read has filled the page cache
}

func burstThenSteady(ctx context.Context, t turn) error {
	if _, err := t.produce(ctx, burst, 1000, 0, "batch.size=65536"); err != nil {
		return err
	}
	_, err := t.produce(ctx, afterBurst, 1000, rate)
	return err
}

// produceSingly uses quorate bench, because the Java producer puts all waiting partitions into one
// request.
func produceSingly(ctx context.Context, t turn) error {
	return t.produceNatively(ctx, singleRecords, "--batch-size", "1000", "--request-size", "1000",
		"--rate", fmt.Sprint(rate), "--in-flight", "32", "--duration", t.duration().String())
}

// target bounds the ratio of a figure of Quorate to that of Kafka.
type target struct {
	load, mode, unit string
	bound            float64
}

func judgeTargets(nodes string, seen map[string]table, targets []target) (out []figure) {
	for _, g := range targets {
		name, t := nodes+", "+g.load, seen[g.load]
		if g.mode != "always" {
			name += ", " + syncLabel(g.mode)
		}
		for _, f := range ratio(name, g.unit, t[g.mode][g.unit], t[kafkaOS][g.unit], g.bound, "Kafka") {
			if t[minimal] != nil && g.mode == "always" { // it syncs, so it is no limit for the other modes
				f.Seen += fmt.Sprintf("; minimal broker %.2f x", t.ratio(minimal, kafkaOS, g.unit))
				f.Samples[minimal] = map[string]samples{g.unit: t[minimal][g.unit]}
			}
			if t[writeTwice] != nil && g.mode == "always" {
				f.Seen += fmt.Sprintf(", writing twice %.2f x", t.ratio(writeTwice, kafkaOS, g.unit))
				f.Samples[writeTwice] = map[string]samples{g.unit: t[writeTwice][g.unit]}
			}
			f.Seen += stealTime(t[g.mode]["% steal"].median(), t[kafkaOS]["% steal"].median())
			out = append(out, f)
		}
	}
	return out
}

// judgeConsumer compares the CPU time of consuming with that of producing. Only the first read is judged.
func judgeConsumer(nodes string, seen map[string]table) []figure {
	const unit = "CPU-s/GB"
	producing, first, second := seen[largeRecords]["always"], seen[consuming]["always"], seen[rereading]["always"]
	out := ratio(nodes+", "+consuming, unit, first[unit], producing[unit], 0.4, "producing")
	for i := range out {
		out[i].Seen += stealTime(first["% steal"].median(), producing["% steal"].median())
		out[i].Seen += fmt.Sprintf("; second read %.2f x", second[unit].median()/producing[unit].median())
		out[i].Samples["second read"] = map[string]samples{unit: second[unit]}
	}
	return out
}

// stealTime formats the steal time of the turns on both sides of a ratio, unless both are below 1 %.
func stealTime(ours, theirs float64) string {
	if max(ours, theirs) < 1 {
		return ""
	}
	return fmt.Sprintf("; steal time %.0f %% and %.0f %%", ours, theirs)
}

// ratio judges ours relative to theirs: bound is a minimum for throughput and a maximum for everything
// else. It returns nothing if either was not measured.
func ratio(name, unit string, ours, theirs samples, bound float64, peer string) []figure {
	if len(ours) == 0 || len(theirs) == 0 {
		return nil
	}
	x := ours.median() / theirs.median()
	sign, reached := "<=", x <= bound
	if unit == "MB/s" {
		sign, reached = ">=", x >= bound
	}
	format := "%.0f"
	if min(ours.median(), theirs.median()) < 20 {
		format = "%.2f"
	}
	return []figure{judged(name+": "+unit, fmt.Sprintf("%s %g x %s", sign, bound, peer),
		fmt.Sprintf("%.2f x: %s and %s", x, ours.seen(format), theirs.seen(format)), reached, table{"ours": {unit: ours}, peer: {unit: theirs}})}
}

// slowest compares the slowest acknowledgement of a mode with Kafka's, over the loads that both ran.
// At full speed a record spends most of its time in the producer's buffer, so that figure is given with
// and without this time. Each figure names the disk's slowest write during Quorate's worst turn,
// the steal time of each broker's worst turn, and the most time that the client spent collecting garbage
// in a turn of either broker.
func slowest(nodes string, seen map[string]table, mode string) []figure {
	over := func(kind, unit string, loads ...string) []figure {
		var ours, theirs, stalls, pauses, ourSteal, theirSteal samples
		for _, load := range loads {
			if t := seen[load]; t[mode] != nil {
				ours, theirs = append(ours, t[mode][unit]...), append(theirs, t[kafkaOS][unit]...)
				stalls = append(stalls, t[mode]["ms stall"]...)
				ourSteal, theirSteal = append(ourSteal, t[mode]["% steal"]...), append(theirSteal, t[kafkaOS]["% steal"]...)
				pauses = slices.Concat(pauses, t[mode]["ms paused"], t[kafkaOS]["ms paused"])
			}
		}
		if len(ours) == 0 || len(theirs) == 0 {
			return nil
		}
		out := ratio(fmt.Sprintf("%s, slowest %s, %s", nodes, kind, mode), "ms", samples{ours.max()}, samples{theirs.max()}, 1, "Kafka")
		if mode == "always" {
			out[0].Seen += slowestOfMinimal(seen, loads, unit, theirs.max())
		}
		if stall := stalls.atMaxOf(ours); stall > 0 {
			out[0].Seen += fmt.Sprintf("; slowest disk write %.0f", stall)
		}
		out[0].Seen += stealTime(ourSteal.atMaxOf(ours), theirSteal.atMaxOf(theirs))
		if pauses.max() > 0 {
			out[0].Seen += fmt.Sprintf("; client paused %.0f", pauses.max())
		}
		return out
	}
	return slices.Concat(
		over("acknowledgement at fixed rates", "ms max", singleRecords, afterBurst, steady),
		over("acknowledgement at full speed", "ms max", smallRecords, largeRecords, burst),
		over("request at full speed", "ms request", smallRecords, largeRecords, burst))
}

// slowestOfMinimal formats the maximum of each minimal broker relative to Kafka's. It omits one that skipped
// a load, because its maximum would be too low.
func slowestOfMinimal(seen map[string]table, loads []string, unit string, kafka float64) (text string) {
	for _, m := range []struct{ variant, label string }{{minimal, "; minimal broker"}, {writeTwice, ", writing twice"}} {
		var all samples
		for _, load := range loads {
			if seen[load] != nil && seen[load][m.variant] == nil {
				return text
			}
			all = append(all, seen[load][m.variant][unit]...)
		}
		text += fmt.Sprintf("%s %.2f x", m.label, all.max()/kafka)
	}
	return text
}

func oneNodeTargets(ctx context.Context, r *runner) ([]figure, error) {
	const nodes = "one node"
	seen, err := r.contest(ctx, 1, contestRounds, []heat{
		producing(smallRecords, fullSpeed, 200, 0),
		{largeRecords, fullSpeed, produceAndConsume},
		{singleRecords, fixedRate, produceSingly},
		{burst, allModes, burstThenSteady},
	})
	if err != nil {
		return nil, err
	}
	return slices.Concat(
		judgeTargets(nodes, seen, []target{
			{smallRecords, "always", "CPU-s/GB", 0.4},
			{largeRecords, "always", "CPU-s/GB", 0.5},
			{singleRecords, "always", "CPU-s/GB", 0.5},
			{singleRecords, "always", "ms p99", 1},
			{burst, "always", "MB/s", 1.2},
			{burst, "always", "CPU-s/GB", 0.4},
			{afterBurst, "always", "ms p99", 1},
			{afterBurst, "os", "ms p99", 1},
		}),
		judgeConsumer(nodes, seen),
		slowest(nodes, seen, "always"), slowest(nodes, seen, "interval"), slowest(nodes, seen, "os"),
		profiles(nodes, seen, smallRecords, largeRecords, consuming, rereading, singleRecords, burst, afterBurst),
	), nil
}

func threeNodeTargets(ctx context.Context, r *runner) ([]figure, error) {
	const nodes = "three nodes"
	seen, err := r.contest(ctx, 3, contestRounds, []heat{
		producing(largeRecords, fullSpeed, 1000, 0),
		producing(steady, fixedRate, 1000, 5000),
		{burst, allModes, burstThenSteady},
		{proposals, []string{"always"}, produceThenPropose},
	})
	out := judgeTargets(nodes, seen, []target{{largeRecords, "always", "CPU-s/GB", 0.15}, {steady, "always", "ms p99", 0.1}})
	return slices.Concat(out,
		slowest(nodes, seen, "always"), slowest(nodes, seen, "interval"), slowest(nodes, seen, "os"),
		profiles(nodes, seen, largeRecords, steady, burst), judgeProposals(seen[proposals]),
	), err
}
