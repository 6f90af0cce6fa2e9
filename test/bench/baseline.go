package main

import (
	"context"
	"fmt"
	"slices"
)

// baseline is the variant that runs the binary given with -baseline, with wal.sync=always.
const baseline = "baseline"

// Many short turns keep the machine's drift out of the ratio. Differences within baselineTolerance
// count as noise.
const (
	baselineRounds    = 6
	baselineTolerance = 0.05
)

// besideBaseline compares the binary with an earlier one, on each backend.
func besideBaseline(ctx context.Context, r *runner) (out []figure, err error) {
	if r.baseline == "" {
		return nil, nil
	}
	defer func(backend string) { r.backend = backend }(r.backend)
	for _, r.backend = range backends {
		for _, nodes := range []int{1, 3} {
			seen, err := r.contest(ctx, nodes, baselineRounds, []heat{{burst, []string{baseline, "always"}, produceBriefly}})
			if err != nil {
				return out, err
			}
			name, t := fmt.Sprintf("%s, %s", count(nodes, "node"), r.backend), seen[burst]
			out = slices.Concat(out,
				ratio(name, "MB/s", t["always"]["MB/s"], t[baseline]["MB/s"], 1-baselineTolerance, "the baseline"),
				ratio(name, "CPU-s/GB", t["always"]["CPU-s/GB"], t[baseline]["CPU-s/GB"], 1+baselineTolerance, "the baseline"))
		}
	}
	return out, nil
}

// produceBriefly uses quorate bench, which leaves more of the CPU to the brokers than the Java producer.
func produceBriefly(ctx context.Context, t turn) error {
	return t.produceNatively(ctx, burst, "--batch-size", "64KiB", "--duration", t.r.seconds().String())
}
