package compare

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/sleep"
)

// sideBySide is the largest number of trials that run at the same time: all scenarios on three backends. Trials mostly
// wait, so the limit is the memory and the disk space of their processes.
const sideBySide = 9

// measurePartial tries every scenario on every contender, without brokers. A broker that cannot reach the controller is
// fenced, whatever the backend does, and that would hide the differences between algorithms.
func (r *run) measurePartial(ctx context.Context, round int) error {
	for batch := range slices.Chunk(r.planTrials(round), sideBySide) {
		r.progress.step(time.Now(), "partial network failures")
		folder := filepath.Join(r.folder.Dir, fmt.Sprintf("%d-partial", round))
		if err := errors.Join(r.runTrials(ctx, batch, folder), os.RemoveAll(folder)); err != nil {
			return err
		}
		for _, t := range batch {
			r.noteTrial(t)
		}
	}
	return nil
}

// noteTrial keeps the values of a trial that has ended, or why it has none.
func (r *run) noteTrial(t *trial) {
	if t.failed == nil {
		r.result.Samples = append(r.result.Samples, t.samples()...)
		return
	}
	for _, m := range t.measures() {
		r.result.Omissions = append(r.result.Omissions, t.visit.failure(m.Key, t.failed))
	}
	r.result.Warnings = append(r.result.Warnings, fmt.Sprintf("%s has no figures for the scenario %q in round %d: %s",
		r.result.label(t.visit.contender), t.name, t.visit.round+1, firstLine(t.failed)))
}

// planTrials returns the trials of a round, and notes why there are no others.
func (r *run) planTrials(round int) (trials []*trial) {
	for c, contender := range r.result.Contenders {
		for _, s := range scenarios {
			t, key := &trial{scenario: s, visit: visit{contender: c, round: round}}, s.measure(waitFigure)
			hopeless := len(r.result.about(r.result.Omissions, key, c)) >= tries && len(r.result.values(key, c)) == 0
			if why := s.skips(contender); why != "" {
				r.omit(t, why)
			} else if !hopeless && !r.result.broken(c) {
				trials = append(trials, t)
			}
		}
	}
	return trials
}

func (r *run) omit(t *trial, why string) {
	for _, m := range t.measures() {
		r.result.Omissions = append(r.result.Omissions, t.visit.remark(m.Key, why))
	}
}

// runTrials starts all groups before the first trial begins, and stops them after the last has ended, because starting
// and stopping processes takes enough CPU time to delay an election. A trial's own failure is left in the trial.
func (r *run) runTrials(ctx context.Context, trials []*trial, folder string) error {
	each := func(limit int, do func(*trial) error) {
		var all errgroup.Group
		all.SetLimit(limit)
		for _, t := range trials {
			all.Go(func() error {
				if err := do(t); t.failed == nil {
					t.failed = err
				}
				return nil
			})
		}
		_ = all.Wait() // always nil
	}
	each(2*runtime.NumCPU(), func(t *trial) (err error) {
		dir := filepath.Join(folder, fmt.Sprintf("%d-%s", t.visit.contender, t.key))
		t.group, err = r.source.startGroup(ctx, r.result.Contenders[t.visit.contender], layout{dir: dir, members: t.members, proxies: true, distance: r.cfg.Distance}, r.cfg.Seed)
		return err
	})
	trials = slices.DeleteFunc(slices.Clone(trials), func(t *trial) bool { return t.failed != nil })
	awaitIdleDisk(ctx, trials)
	each(sideBySide, func(t *trial) error { return t.run(ctx) })
	each(sideBySide, func(t *trial) error { return t.group.stop() })
	for _, t := range trials {
		if wrong := t.group.witness.broken(); wrong != "" {
			r.result.Faults = append(r.result.Faults, Fault{Contender: t.visit.contender, Round: t.visit.round, During: t.name, What: wrong})
		}
	}
	return ctx.Err()
}

// awaitIdleDisk waits, for a limited time, until the replicas have stopped writing. A new replica may fill its log files
// with zeros, and dozens that do so at once would delay each other's syncs.
func awaitIdleDisk(ctx context.Context, trials []*trial) {
	const interval, idle = 250 * time.Millisecond, 1 << 20 // bytes in an interval
	var pids []int
	for _, t := range trials {
		pids = append(pids, t.group.pids...)
	}
	var before usage
	for deadline := time.Now().Add(stepTimeout); time.Now().Before(deadline); {
		now, err := usageOf(pids) // it fails if a replica has exited, which its trial reports
		if err != nil || now.written-before.written < idle || !sleep.For(ctx, interval) {
			return
		}
		before = now
	}
}
