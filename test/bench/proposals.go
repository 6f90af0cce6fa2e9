package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"time"

	"github.com/quorate/quorate/cmd/quorate/compare"
)

// proposals is the load that compares the backends with a replicated topic, whose batches have the same size.
const proposals = "16 KB proposals"

// proposalRounds is the number of rounds of quorate compare in a turn. A burst lasts only 0.6 s, so one pause of the
// machine can halve its result.
const proposalRounds = "3"

// proposalProfile is how long a backend is profiled. Its log is never compacted meanwhile.
const proposalProfile = 3 * time.Second

// produceThenPropose gives the topic a turn, and then each backend. The backends swap places every time.
func produceThenPropose(ctx context.Context, t turn) error {
	if t.kind == profiled {
		return t.profileBackends(ctx)
	}
	if _, err := t.produce(ctx, proposals, 1000, 0); err != nil || t.kind != measured {
		return err
	}
	if err := t.r.settle(ctx); err != nil {
		return err
	}
	seen, order := t.seen[proposals], slices.Clone(backends)
	if len(seen[t.variant]["MB/s"])%2 == 0 {
		slices.Reverse(order)
	}
	result, err := t.r.compareBytes(ctx, order)
	if err != nil {
		return fmt.Errorf("quorate compare: %w", err)
	}
	for _, s := range result.Samples {
		seen.add(order[s.Contender], s.Measure, s.Value)
		if s.Measure == "mb_16k" {
			fmt.Fprintf(t.r.log, "%-36s %-14s %7.2f MB/s\n", proposals, order[s.Contender], s.Value)
		}
	}
	return nil
}

// profileBackends records the CPU time of each stage, for each backend.
func (t turn) profileBackends(ctx context.Context) error {
	for _, b := range backends {
		p, err := profileProposals(ctx, b, t.r.scratch, proposalProfile)
		if err != nil {
			return fmt.Errorf("%s: %w", b, err)
		}
		t.seen[proposals][profileVariant+" "+b] = proposalPath.timeByStage(p)
		if err := t.r.saveProfile(proposals+" "+b, p); err != nil {
			return err
		}
	}
	return nil
}

func (r *runner) compareBytes(ctx context.Context, backends []string) (result compare.Result, err error) {
	cmd := exec.CommandContext(ctx, r.binary, append([]string{"compare", "--only", "bytes", "--rounds", proposalRounds, "-o", "json"}, backends...)...)
	cmd.Env, cmd.Stderr = append(cmd.Environ(), "TMPDIR="+r.scratch), r.log
	printed, err := cmd.Output()
	if err != nil {
		return result, err
	}
	err = json.Unmarshal(printed, &result)
	return result, err
}

func judgeProposals(seen table) (out []figure) {
	topic := seen["always"]
	for _, b := range backends {
		name := proposals + ", " + b
		out = slices.Concat(out, ratio(name, "MB/s", seen[b]["mb_16k"], topic["MB/s"], 0.5, "a topic"),
			ratio(name, "CPU-s/GB", seen[b]["cpu_gb_16k"], topic["CPU-s/GB"], 2, "a topic"),
			proposalPath.shares(name, seen[profileVariant+" "+b]))
	}
	return out
}
