package log

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

var (
	// ErrNoWholeCopy is returned by Repair if other replicas have damaged offsets, but using them is not safe.
	ErrNoWholeCopy = errors.New("the other replicas are compacted differently, and none of them can replace the whole log; " +
		"quorate cluster skip-damage takes the damaged offsets from them anyway, which may bring back deleted keys")
	errSourceChanged = fmt.Errorf("%w: the other replica was compacted or repaired while it was being copied", ErrRepairInterrupted)
)

// recopy replaces everything before offset upTo with what one other replica has, in one atomic step. The log must have
// every record from there on.
func (r *repair) recopy(ctx context.Context, upTo int64) error {
	failure := ErrNoWholeCopy
	for _, other := range r.policy.Others {
		all, err := r.stage(ctx, other.pinned(r.mixer.ahead), upTo)
		if err == nil {
			err = r.beforeZeroing(all...)
		}
		if err == nil {
			return r.installAll(all)
		}
		if err := discardAll(all); err != nil {
			return err
		}
		if errors.Is(err, errSourceChanged) {
			failure = err
		} else if !errors.Is(err, ErrNoWholeCopy) {
			return err
		}
	}
	return failure
}

// pinned returns a source that fails unless s supplies every piece, and all from the same state of its log,
// which is compacted at least up to clean.
func (s Source) pinned(clean int64) Source {
	var generation *int64
	return func(ctx context.Context, from, to int64) (Piece, error) {
		p, err := s(ctx, from, to)
		switch {
		case err != nil:
		case p.Missing, p.Clean < clean:
			err = ErrNoWholeCopy
		case generation == nil:
			generation = new(p.Generation)
		case *generation != p.Generation:
			err = errSourceChanged
		}
		return p, err
	}
}

// stage writes the replacements of the segments before offset upTo. It also returns them with an error.
func (r *repair) stage(ctx context.Context, other Source, upTo int64) (all []*mended, err error) {
	if err := r.log.dir.removeAllCleaned(); err != nil { // recovery would take them for part of the copy
		return nil, err
	}
	source := func(own Source) Source {
		return func(ctx context.Context, from, to int64) (Piece, error) {
			if from < upTo {
				return other(ctx, from, min(to, upTo))
			}
			return own(ctx, from, to)
		}
	}
	for _, s := range r.log.pub.view.Load().segments {
		if s.base >= upTo {
			break
		}
		m, err := r.rewrite(ctx, s, RepairPolicy{Compacted: true}, true, source)
		if err != nil {
			return all, err
		}
		all = append(all, m)
	}
	if len(all) == 0 {
		return nil, errAbandoned
	}
	return all, nil
}

func (r *repair) installAll(all []*mended) error {
	err := r.log.maintain(func(m maintainer) error { return m.pruner.installRecopy(all) })
	r.changed = r.changed || err == nil
	for _, m := range all {
		err = errors.Join(err, m.close())
	}
	return err
}

func discardAll(all []*mended) (err error) {
	for _, m := range all {
		err = errors.Join(err, m.discard())
	}
	return err
}

// installRecopy replaces the first segments of the log, atomically and durably.
func (p *pruner) installRecopy(all []*mended) error {
	if err := p.prepareInstall(all...); err != nil {
		return err
	}
	if err := p.commitRecopy(all); err != nil {
		return p.health.fail("commit the copy of another replica", err)
	}
	err := p.swapAll(all...)
	if p.health.err() != nil {
		return err
	}
	if err := p.dir.endRecopy(); err != nil {
		return p.health.fail("finish the copy of another replica", err)
	}
	return err
}

// commitRecopy creates logfile.RecopyFile. From then on, recovery completes the swap after a crash.
func (p *pruner) commitRecopy(all []*mended) error {
	if err := p.forgetCleaning(); err != nil {
		return err
	}
	first := all[0].cleaned.base
	p.writer.mu.Lock()
	err := p.writer.requireReplay(first, first)
	p.writer.mu.Unlock()
	if err != nil {
		return err
	}
	// The snapshots may list transactions as open whose markers the copy lacks.
	if err := p.writer.removeSnapshotsBetween(-1, all[len(all)-1].end); err != nil {
		return err
	}
	if err := p.dir.sync(); err != nil {
		return err
	}
	if err := disk.WriteFile(p.dir.fsys, p.dir.file(logfile.RecopyFile), nil, true); err != nil {
		return err
	}
	return p.dir.sync()
}

// forgetCleaning makes the next compaction start from scratch, because superseded records are about to return.
func (p *pruner) forgetCleaning() error {
	c := p.syncer.checkpoint
	c.Clean, p.markers, p.impasse = 0, nil, nil
	return p.syncer.saveCheckpoint(c)
}

func (d *directory) endRecopy() error {
	if err := d.fsys.Remove(d.file(logfile.RecopyFile)); err != nil {
		return err
	}
	return d.sync()
}

// removeAllCleaned removes whatever a failed compaction or repair has left.
func (d *directory) removeAllCleaned() error {
	names, err := d.fsys.ReadDir(d.path)
	for _, name := range names {
		if logfile.IsOwn(name) && strings.HasSuffix(name, logfile.CleanedSuffix) {
			err = errors.Join(err, d.fsys.Remove(d.file(name)))
		}
	}
	return err
}

// recoverRecopy completes a recopy that was committed before a crash, and returns the names in the directory afterwards.
func (d *directory) recoverRecopy() ([]string, error) {
	names, err := d.fsys.ReadDir(d.path)
	if err != nil || !slices.Contains(names, logfile.RecopyFile) {
		return names, err
	}
	d.log.Info("completing an interrupted repair", "dir", d.path)
	for _, name := range names {
		base, ok := logfile.ParseName(name, logfile.LogSuffix+logfile.CleanedSuffix)
		if !ok {
			continue
		}
		if err := d.renameRepaired(base); err != nil {
			return nil, fmt.Errorf("complete an interrupted repair: %w", err)
		}
	}
	if err := d.endRecopy(); err != nil {
		return nil, err
	}
	return d.fsys.ReadDir(d.path)
}
