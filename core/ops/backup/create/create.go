// Package create adds a point to a backup while clients run. It copies the bulk of what is new, makes a cut at which no
// transaction is half committed, copies up to the cut, and writes the point last. ../DESIGN.md has the invariants.
package create

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/core/ops/backup/clusterclient"
	"github.com/quorate/quorate/core/ops/backup/repository"
	"github.com/quorate/quorate/core/replication/mirror/source"
	"github.com/quorate/quorate/core/sleep"
	"github.com/quorate/quorate/protocol/adminrpc/mirrors"
)

const (
	maxCuts = 10
	// To leave little for after the cut, the bulk copy is repeated until a pass takes less than quickPass.
	maxPasses = 3
	quickPass = 2 * time.Second
	// savePause is the shortest time between two saves of an incomplete point.
	savePause = 5 * time.Second
)

// Options say what to copy.
type Options struct {
	Exclude mirrors.Patterns
	// Full copies everything again, instead of continuing the newest point.
	Full bool
	// MovedAfter lets a cluster that looks like a copy take the location over, if it is the id of the newest point. Unlike
	// a switch, it has no effect once it is forgotten in a schedule.
	MovedAfter string
}

// Result describes a new point.
type Result struct {
	repository.Summary
	First    bool     `json:"first"` // the location had no point
	Copied   int64    `json:"copied_bytes"`
	Excluded []string `json:"excluded"`
	Warnings []string `json:"warnings"`
	// Faults lists damaged or missing objects of earlier points. The new point does not depend on them.
	Faults []string `json:"faults"`
}

// run is one backup.
type run struct {
	cluster      *clusterclient.Cluster
	at           *repository.Location
	lock         *repository.Lock
	opts         Options
	draft        *draft
	began        time.Time
	holdTimeouts int // how often a hold on commits has timed out
}

// Run makes a point. If it fails, it leaves an incomplete one for the next run to continue.
func Run(ctx context.Context, cluster *clusterclient.Cluster, at *repository.Location, opts Options) (result Result, err error) {
	state, err := cluster.FirstState(ctx)
	if err != nil {
		return result, err
	}
	draft := newDraft(state, opts) // before the wait for the lock, which would make the cluster's time look earlier
	err = at.Locked(ctx, cluster.Meter.Waiting, func(ctx context.Context, lock *repository.Lock) error {
		if err := at.Claim(ctx, state.Image.ClusterID, state.Image.Founding); err != nil {
			return err
		}
		r := &run{cluster: cluster, at: at, lock: lock, opts: opts, draft: draft, began: time.Now()}
		result, err = r.makePoint(ctx, state)
		return err
	})
	return result, err
}

func (r *run) makePoint(ctx context.Context, state clusterclient.State) (Result, error) {
	if err := r.loadNewest(ctx); err != nil {
		return Result{}, err
	}
	if err := r.checkWriter(ctx, state.Image); err != nil {
		return Result{}, err
	}
	if hazard := r.at.Hazard(ctx); hazard != "" {
		r.draft.warn("%s, because even new points need old objects", hazard)
	}
	stop := r.keepSaving(ctx)
	c, err := r.copyAll(ctx, state)
	stop()
	if err != nil {
		return Result{}, errors.Join(err, r.saveProgress(context.WithoutCancel(ctx)))
	}
	point := r.draft.point()
	c.complete(point, r.draft.clock)
	if err := r.cluster.Retry(ctx, func(func()) error { return r.at.Save(ctx, r.lock, point) }); err != nil {
		return Result{}, err
	}
	result := r.draft.result(c.state.Image)
	result.Summary, result.Copied = point.Summary(""), r.cluster.Meter.Report().Bytes
	return result, nil
}

func (r *run) loadNewest(ctx context.Context) error {
	entries, err := r.at.Entries(ctx)
	for _, e := range slices.Backward(entries) {
		p, err := r.at.Load(ctx, e)
		if !repository.IsFault(err) {
			r.draft.base = p
			return err
		}
		if !r.opts.Full {
			r.draft.addFault(err)
		}
	}
	return err
}

// keepSaving saves the progress as incomplete points, until stop is called.
func (r *run) keepSaving(ctx context.Context) (stop func()) {
	running, cancel := context.WithCancel(ctx)
	var saver sync.WaitGroup
	saver.Go(func() {
		for pause := savePause; sleep.For(running, pause); {
			began := time.Now()
			if err := r.saveProgress(ctx); err != nil { // not fatal: only a later run would need this progress
				r.cluster.Meter.Waiting(err)
			}
			pause = max(savePause, 20*time.Since(began))
		}
	})
	return func() {
		cancel()
		saver.Wait()
	}
}

func (r *run) saveProgress(ctx context.Context) error {
	if !r.draft.unsaved.Swap(false) {
		return nil
	}
	return r.at.Save(ctx, r.lock, r.draft.point())
}

// copyAll copies all partitions up to a cut, and returns that cut. It makes a new one if a partition cannot reach it.
func (r *run) copyAll(ctx context.Context, state clusterclient.State) (*cut, error) {
	partitions, err := r.draft.updateTopics(state)
	if err != nil {
		return nil, err
	}
	for attempt := 1; ; attempt++ {
		if err := r.copyBulk(ctx, partitions); err != nil {
			return nil, err
		}
		bloated, err := r.discardBloated(ctx, partitions)
		if bloated { // the others catch up too, to leave little for after the cut
			err = r.copyBulk(ctx, partitions)
		}
		if err != nil {
			return nil, err
		}
		c, err := clusterclient.Get(ctx, r.cluster, r.makeCut)
		if err != nil {
			return nil, fmt.Errorf("find a consistent end for all partitions: %w", err)
		}
		if partitions, err = r.draft.updateTopics(c.state); err != nil {
			return nil, err
		}
		err = r.copyUpTo(ctx, c, partitions)
		if err == nil || clusterclient.IsFinal(err) || ctx.Err() != nil {
			return c, err
		}
		if attempt == maxCuts {
			return nil, fmt.Errorf("no consistent point after %d attempts: %w", attempt, err)
		}
		r.cluster.Meter.Waiting(err)
	}
}

func (r *run) copyBulk(ctx context.Context, partitions []*partition) error {
	for range maxPasses {
		began := time.Now()
		goals, err := clusterclient.Get(ctx, r.cluster, func(ctx context.Context) (map[source.Key]goal, error) { return r.stableGoals(ctx, partitions) })
		if err != nil {
			return err
		}
		err = r.eachPartition(ctx, partitions, goals, (*partitionCopy).catchUp)
		if err != nil || time.Since(began) < quickPass {
			return err
		}
	}
	return nil
}

func (r *run) copyUpTo(ctx context.Context, c *cut, partitions []*partition) error {
	// Partitions with open transactions come last, so that the others do not change while the workers wait.
	slices.SortStableFunc(partitions, func(a, b *partition) int { return cmp.Compare(len(c.goals[a.key].open), len(c.goals[b.key].open)) })
	if err := r.eachPartition(ctx, partitions, c.goals, (*partitionCopy).finish); err != nil {
		return err
	}
	return r.eachPartition(ctx, partitions, c.goals, (*partitionCopy).checkChunks)
}

// eachPartition runs step on all partitions. It continues after a few final errors, because the next run can use the
// progress of the other partitions.
func (r *run) eachPartition(ctx context.Context, partitions []*partition, goals map[source.Key]goal, step func(*partitionCopy, context.Context) error) error {
	var left int64
	for _, p := range partitions {
		left += max(0, goals[p.key].end-max(p.saved.End, goals[p.key].start))
	}
	r.cluster.Meter.Expect(left)
	var mu sync.Mutex
	var failures []error
	var transient error
	err := repository.Each(ctx, partitions, func(ctx context.Context, p *partition) error {
		err := step(&partitionCopy{run: r, partition: p, goal: goals[p.key]}, ctx)
		if err == nil || ctx.Err() != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		if err = fmt.Errorf("copy %v: %w", p.key, err); !clusterclient.IsFinal(err) {
			transient = err
		} else if failures = append(failures, err); len(failures) == repository.Workers {
			return err
		}
		return nil
	})
	return cmp.Or(errors.Join(failures...), err, transient)
}
