package tiering

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// partition is what the parts of a Task share. It is immutable.
type partition struct {
	*shared
	key    metadata.TierKey
	folder string
	owner  Owner
	logger *slog.Logger
	losses *losses
}

// current returns the replica if it is tiered, and its log is known to continue the chunks.
func (p *partition) current() (Replica, bool) {
	r, ok := p.owner.Replica()
	return r, ok && r.Pointer != nil && r.Pointer.Era == p.Images.Current().TierEra() && Continues(r.Log, r.Pointer)
}

// Task does the work for one replica. It is safe for concurrent use. Methods that take no context may be called under any
// lock.
type Task struct {
	partition
	leader        leader // the steps of remote own it
	keeper        keeper // the steps of local own it
	trimmer       trimmer
	remote, local job
	readFailure   atomic.Pointer[failure]
}

// Changed must be called after the pointer, the leadership or the settings have changed.
func (t *Task) Changed() {
	t.local.within(0)
	t.remote.within(0)
	t.trimmer.job.within(0)
}

// Grew must be called after the high watermark has moved. It nearly always costs one atomic load.
func (t *Task) Grew() {
	if t.leader.listens.Load() && t.leader.listens.Swap(false) {
		t.remote.within(t.cfg.Interval)
	}
}

// SkipTiered makes a follower continue at the end of the tiered records.
func (t *Task) SkipTiered() {
	if !t.keeper.skips.Swap(true) {
		t.local.within(0)
	}
}

// Reader returns the broker's reader.
func (t *Task) Reader() *remotelog.Reader { return t.reader }

// Chain returns the chunks that a pointer leads to.
func (p *partition) Chain(to *metadata.Tier) remotelog.Chain {
	c := remotelog.Chain{Folder: p.folder, Start: to.Start, Head: remotelog.Ref(to.Chunk)}
	if d := p.losses.detour.Load(); d != nil && d.head == to.Chunk {
		c.Catalog = d.catalog
	}
	return c
}

// ReadFailed tells the operator about an error that a client was given.
func (t *Task) ReadFailed(err error) {
	t.readFailure.Store(&failure{err, time.Now()})
	if isLost(err) {
		t.losses.suspect(damagedChunk(err))
	}
	if t.reads.allow() {
		t.logger.Warn("cannot read tiered records; clients retry", "error", err)
	}
}

// Piece is like log.Log.Piece for the tiered records. It waits for the store.
func (t *Task) Piece(ctx context.Context, p *metadata.Tier, from, to int64) (log.Piece, error) {
	switch {
	case from >= p.End:
		return log.Piece{Next: to, Missing: true}, nil
	case from < p.Start:
		return log.Piece{Next: min(to, p.Start), Missing: true}, nil
	}
	q, ready := remotelog.Query{From: from, UpTo: min(to, p.End), MaxBytes: t.cfg.BlockBytes, MinOne: true}, make(signal, 1)
	for {
		x, err := t.reader.Read(t.Chain(p), q, ready)
		if x != nil {
			x.Release() // a repair holds one piece at a time
			return log.Piece{Batches: x.Batches, Next: x.End}, nil
		}
		if !errors.Is(err, remotelog.ErrPending) {
			return log.Piece{Next: q.UpTo}, err
		}
		select {
		case <-ready:
		case <-ctx.Done():
			return log.Piece{}, ctx.Err()
		}
	}
}

// signal is a remotelog.Waiter for one goroutine.
type signal chan struct{}

func (s signal) Downloaded() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// loader returns a remotelog.Loader that bypasses the cache, so that consumers cannot delay uploads. It keeps the first trailer,
// where every walk begins, and the latest one.
func (p *partition) loader(ctx context.Context) remotelog.Loader {
	var first, latest *remotelog.Trailer
	return func(ref remotelog.Ref) (_ *remotelog.Trailer, err error) {
		if first != nil && first.Ref == ref {
			return first, nil
		}
		if latest == nil || latest.Ref != ref {
			latest, err = p.loadTrailer(ctx, ref)
		}
		first = cmp.Or(first, latest)
		return latest, err
	}
}
