package compare

import (
	"context"
	"errors"
	"fmt"
)

// percentile is a point on the commit latency curve.
type percentile float64

// curve lists the points that the report draws. They are not compared individually.
var curve = []percentile{10, 25, 50, 75, 90, 95, 99}

func (p percentile) key() string { return fmt.Sprintf("commit/%v", float64(p)) }

func (p percentile) of(sorted []float64) float64 {
	return sorted[int(float64(len(sorted))*float64(p)/100)]
}

// measureGroup measures a backend without brokers.
func (r *run) measureGroup(ctx context.Context, v visit) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 3*stepTimeout)
	defer cancel()
	g, err := r.source.startGroup(ctx, r.result.Contenders[v.contender], layout{dir: v.dir("group"), members: replicas, distance: r.cfg.Distance}, r.cfg.Seed)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.stop()) }()
	if r.cfg.Distance.Far > 0 && !g.leadNearby(ctx) && ctx.Err() == nil {
		r.result.Warnings = append(r.result.Warnings, fmt.Sprintf("%s did not move its leader to a near node in round %d, which slows its commits", r.result.label(v.contender), v.round+1))
	}
	err = r.measureCommits(ctx, v, g)
	if err == nil && (r.cfg.asks(bytes) || r.cfg.asks(cost)) {
		err = errors.Join(r.measureBytes(ctx, v, g, 1, 256), r.measureBytes(ctx, v, g, largeKilobytes, largeInFlight))
	}
	var wrong string
	if err == nil {
		wrong, err = g.witness.judge(ctx)
	} else {
		wrong = g.witness.broken()
	}
	if wrong != "" {
		r.result.Faults = append(r.result.Faults, Fault{Contender: v.contender, Round: v.round, During: "proposals", What: wrong})
	}
	return err
}

func (r *run) measureCommits(ctx context.Context, v visit, g *group) error {
	if _, err := g.propose(ctx, small, 1, window/2); err != nil { // warm up: create files and open connections
		return err
	}
	hop, err := g.hop(ctx)
	if err != nil {
		return err
	}
	r.note(v, "hop_p50", hop)
	term := g.term
	before, counts := g.syncs(ctx)
	single, err := g.propose(ctx, small, 1, window)
	if err != nil {
		return err
	}
	if r.result.Contenders[v.contender].onStore() {
		if r.cfg.asks(cost) {
			r.omissions = append(r.omissions, v.remark("syncs", storeSyncs))
		}
	} else if after, ok := g.syncs(ctx); ok && counts && g.term == term {
		r.note(v, "syncs", 100*(after-before)/float64(len(single.times)))
	}
	r.note(v, "commit_p50", middle(single.times))
	r.note(v, "commit_p99", percentile(99).of(single.times))
	r.note(v, "single_rate", single.perSecond)
	for _, p := range curve {
		r.note(v, p.key(), p.of(single.times))
	}
	if !r.wants("commit_rate") {
		return nil
	}
	busy, err := g.propose(ctx, small, 256, window)
	if err != nil {
		return err
	}
	r.note(v, "busy_p50", middle(busy.times))
	r.note(v, "busy_p99", percentile(99).of(busy.times))
	r.note(v, "commit_rate", busy.perSecond)
	return nil
}

func (r *run) measureBytes(ctx context.Context, v visit, g *group, kilobytes, inFlight int) error {
	size, suffix := kilobytes<<10, fmt.Sprintf("_%dk", kilobytes)
	single, err := g.propose(ctx, size, 1, window/2)
	if err != nil {
		return err
	}
	r.note(v, "latency"+suffix, middle(single.times))
	before, err := usageOf(g.pids)
	if err != nil {
		return err
	}
	busy, err := g.propose(ctx, size, inFlight, window)
	if err != nil {
		return err
	}
	r.note(v, "mb"+suffix, busy.perSecond*float64(size)/1e6)
	if len(g.pids) == 0 {
		return nil // an in-process backend's CPU time cannot be separated from ours
	}
	after, err := usageOf(g.pids)
	if err != nil {
		return err
	}
	committed := float64(len(busy.times) * size)
	r.note(v, "cpu_gb"+suffix, (after.cpu-before.cpu).Seconds()*1e9/committed)
	if kilobytes > 1 { // with small proposals, preallocated files would outweigh the data
		r.note(v, "written", float64(after.written-before.written)/committed)
	}
	return nil
}
