package loglet

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// maxCheckpoints bounds the checkpoints that wait for another member. A further one replaces the newest.
	maxCheckpoints = 64
	// syncParallel is how many partition logs a member syncs at a time.
	syncParallel = 8
	// savePause is the delay before a snapshot that could not be saved is tried again.
	savePause = time.Second
)

// A checkpoint is a place in the log at which every member syncs its partitions. Once all have, it is stable, and
// each member saves it as the group's snapshot, which lets the backend trim its log.
type checkpoint struct {
	position
	snapshot []byte
	partial  bool           // the member lacks a partition, so the snapshot is wrong and is never saved
	ends     []partitionEnd // of the partitions that have grown since the previous checkpoint
	at       time.Time      // when this member applied it
}

type partitionEnd struct {
	partition Partition
	end       int64
}

// lastEnds keeps only the last end of each partition.
func lastEnds(ends []partitionEnd) (kept []partitionEnd) {
	seen := map[Partition]bool{}
	for _, e := range slices.Backward(ends) {
		if !seen[e.partition] {
			seen[e.partition], kept = true, append(kept, e)
		}
	}
	return kept
}

// checkpoints syncs and saves a member's checkpoints, so that applying never waits for a disk.
type checkpoints struct {
	group    consensus.GroupID
	log      *slog.Logger
	kick     chan struct{}
	progress func() // called after a sync or a save
	strays   strays
	// beforeTrim is cleanup.beforeTrim for this group.
	beforeTrim func(context.Context, Backend) (ok bool, err error)

	mu      sync.Mutex
	backend Backend         // nil while there is none
	waiting []checkpoint    // not saved yet, oldest first
	synced  uint64          // this member's partitions are durable up to this index
	stable  uint64          // and every member's up to this one
	sum     logchecksum.Sum // the log's checksum at synced
	saved   position
}

// backlog is what the backend has to keep because checkpoints are not saved.
type backlog struct {
	synced uint64
	sum    logchecksum.Sum // at synced
	saved  position
	since  time.Time // when the oldest unsaved checkpoint was applied; zero if there is none
}

func (c *checkpoints) backlog() backlog {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := backlog{synced: c.synced, sum: c.sum, saved: c.saved}
	if len(c.waiting) > 0 {
		b.since = c.waiting[0].at
	}
	return b
}

// change runs f under the lock, and wakes run.
func (c *checkpoints) change(f func()) {
	c.mu.Lock()
	f()
	c.mu.Unlock()
	wake(c.kick)
}

func (c *checkpoints) use(backend Backend) { c.change(func() { c.backend = backend }) }

func (c *checkpoints) stabilize(index uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if index > c.stable {
		c.stable = index
		wake(c.kick)
	}
}

func (c *checkpoints) add(next checkpoint, now time.Time) {
	c.change(func() {
		if last := len(c.waiting) - 1; last+1 == maxCheckpoints {
			next.ends, c.waiting = lastEnds(slices.Concat(c.waiting[last].ends, next.ends)), c.waiting[:last]
		}
		next.at = now
		c.waiting = append(c.waiting, next)
	})
}

// restored notes the snapshot that the member has loaded.
func (c *checkpoints) restored(p position) { c.change(func() { c.forget(p) }) }

// forget drops the checkpoints that a saved one covers. The caller holds mu.
func (c *checkpoints) forget(saved position) {
	if saved.index > c.saved.index {
		c.saved = saved
		c.noteSynced(saved)
		c.waiting = slices.DeleteFunc(c.waiting, func(w checkpoint) bool { return w.index <= saved.index })
	}
}

// noteSynced raises synced. The caller holds mu.
func (c *checkpoints) noteSynced(p position) {
	if p.index > c.synced {
		c.synced, c.sum = p.index, p.sum
	}
}

// merged returns the newest checkpoint in (after, upTo], with the ends of all of them. The caller holds mu.
func (c *checkpoints) merged(after, upTo uint64) (last checkpoint, ok bool) {
	var ends []partitionEnd
	for _, w := range c.waiting {
		if after < w.index && w.index <= upTo {
			last, ok, ends = w, true, append(ends, w.ends...)
		}
	}
	last.ends = lastEnds(ends)
	return last, ok
}

// run works until ctx ends. An error means that a partition cannot be synced.
func (c *checkpoints) run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-c.kick:
		}
		if err := c.sync(ctx); err != nil && ctx.Err() == nil {
			return err
		}
		if err := c.save(ctx); err != nil && ctx.Err() == nil {
			if !errors.Is(err, errNotYet) {
				c.log.Warn("cannot save a loglet's snapshot; retrying", "error", err)
			}
			sleep.OrSignal(ctx, savePause, c.kick)
			wake(c.kick)
		}
	}
}

func (c *checkpoints) sync(ctx context.Context) error {
	c.mu.Lock()
	next, ok := c.merged(c.synced, ^uint64(0))
	c.mu.Unlock()
	if !ok {
		return nil
	}
	var g errgroup.Group
	g.SetLimit(syncParallel)
	for _, e := range next.ends {
		g.Go(func() error { return e.partition.Sync(ctx, e.end) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	c.change(func() { c.noteSynced(next.position) })
	c.progress()
	return nil
}

func (c *checkpoints) save(ctx context.Context) error {
	c.mu.Lock()
	next, ok := c.merged(0, min(c.synced, c.stable))
	backend := c.backend
	c.mu.Unlock()
	if !ok || backend == nil || next.partial {
		return nil
	}
	// The snapshot lets the backend trim its log, so the records of partitions that have left uncleanly come first.
	if ok, err := c.beforeTrim(ctx, backend); !ok {
		return err
	}
	if err := c.strays.setAside(ctx, backend, c.group); err != nil {
		return err
	}
	meta := consensus.SnapshotMeta{Index: next.index, Term: next.gate.Term, Format: next.format()}
	if err := backend.SaveSnapshot(ctx, c.group, meta, bytes.NewReader(next.snapshot)); err != nil && !errors.Is(err, consensus.ErrSnapshotStale) {
		return err
	}
	for _, e := range next.ends {
		e.partition.Settle(e.end)
	}
	c.change(func() { c.forget(next.position) })
	c.progress()
	return nil
}
