package wal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/core/wal/ring"
)

// Committer makes the appends of all logs of a data directory durable together: one
// write and one fdatasync of the commit log for everything that waits, instead of one
// fdatasync for each log.
//
// OpenCommitter brings the logs' files up to date after a crash, so it comes before
// the logs are opened; they are opened WithCommitter. Close comes after theirs. There
// is no timer: a round begins as soon as there is something to commit, and collects
// while the one before is on its way.
//
// Locks: turn, then a log's, then mu. A round holds turn over its I/O; mu is never
// held over any.
type Committer struct {
	cfg     CommitConfig
	fsys    disk.FS
	log     *slog.Logger
	ring    *ring.Ring
	metrics *commitMetrics
	claim   *claim

	turn   sync.Mutex // of whoever runs a round
	saving sync.Mutex // of whoever writes the ring's checkpoint

	checkpointing chan struct{} // has room for one: whoever makes a checkpoint

	mu      sync.Mutex
	queue   *commitQueue // collects; never nil
	spare   *commitQueue // to collect next; nil while a round runs
	queued  int64        // bytes of payload that were admitted and not committed
	grown   int64        // bytes of payload since wantWriteBack
	blocked bool         // the ring is full
	room    *sync.Cond   // of mu: queued or blocked changed
	waiting chan struct{}
	logs    map[*Participant]struct{}
	dirty   []*Participant     // with frames that no checkpoint covers
	owners  map[Owner]uint64   // with frames in the ring, and the last file that has some
	points  map[Owner]Point    // where recovery of each log begins
	redone  map[Owner]Place    // where the replay's last frame of each log ends, until that is opened
	deleted map[Owner]struct{} // logs that may still have a point or frames on disk
	pending []*Participant     // whose durable end moved; for the notifier
	failure error

	stop    context.CancelFunc // nil: whoever has it runs the rounds; for tests
	running sync.WaitGroup
	closed  atomic.Bool

	// Each has room for one value, which says:
	atOnce         chan struct{} // a round is to run
	soon           chan struct{} // one is to run within SyncInterval
	moved          chan struct{} // tell is not empty
	wantFiles      chan struct{} // a file is to be made
	wantCheckpoint chan struct{} // files could be freed
	wantWriteBack  chan struct{} // logs have grown
}

func newCommitter(cfg CommitConfig, fsys disk.FS, log *slog.Logger, metrics *commitMetrics) *Committer {
	c := &Committer{
		cfg: cfg, fsys: fsys, log: log, metrics: metrics,
		queue: &commitQueue{}, spare: &commitQueue{},
		logs: map[*Participant]struct{}{}, owners: map[Owner]uint64{}, points: map[Owner]Point{}, deleted: map[Owner]struct{}{},
		atOnce: make(chan struct{}, 1), soon: make(chan struct{}, 1), moved: make(chan struct{}, 1),
		wantFiles: make(chan struct{}, 1), wantCheckpoint: make(chan struct{}, 1),
		checkpointing: make(chan struct{}, 1), wantWriteBack: make(chan struct{}, 1),
	}
	c.room = sync.NewCond(&c.mu)
	return c
}

// OpenCommitter opens the commit log and writes into the partition logs what a crash
// kept from them. resolve returns the directory of a log, or false if there is no
// such log any more: what the commit log has of it is dropped.
//
// Errors: *ring.DamageError if something is damaged that had been committed; the
// partition logs then have what comes before it. That cfg.Dir is in use, has another commit
// log than cfg.DataDir needs, or records of another one. What the disk says.
func OpenCommitter(cfg CommitConfig, logs Logs, log *slog.Logger, opts ...CommitOption) (*Committer, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("commit log config: %w", err)
	}
	o := commitOptions{fsys: disk.OS{}, metrics: newCommitMetrics(nil)}
	for _, opt := range opts {
		opt(&o)
	}
	c := newCommitter(cfg, o.fsys, log, o.metrics)
	c.claim = &claim{cfg: cfg, fsys: o.fsys, log: log}
	err := c.claim.acquire()
	if err != nil {
		return nil, err
	}
	if c.ring, err = ring.Open(o.fsys, cfg.Dir, cfg.ring(), cfg.UnsafeTruncate, log); err != nil {
		return nil, errors.Join(err, c.claim.lock.Close())
	}
	if err := c.recover(logs); err != nil {
		return nil, errors.Join(err, c.ring.Close(), c.claim.lock.Close())
	}
	c.metrics.watch(c)
	if !o.manual {
		c.start()
	}
	return c, nil
}

// Close checkpoints what is left and closes the files; the logs must be closed. One
// that was closed cleanly leaves nothing to replay.
func (c *Committer) Close() error {
	if c.closed.Load() {
		return nil
	}
	err := c.CheckpointAll()
	c.mu.Lock()
	c.closed.Store(true)
	c.wakeAll()
	c.mu.Unlock()
	if c.stop != nil {
		c.stop()
	}
	c.running.Wait()
	if err = errors.Join(err, c.ring.Close()); err == nil {
		err = c.claim.remember("clean")
	}
	return errors.Join(err, c.claim.lock.Close())
}

// Err is nil, or why nothing is committed any more.
func (c *Committer) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err()
}

// err is Err under mu.
func (c *Committer) err() error {
	switch {
	case c.failure != nil:
		return c.failure
	case c.closed.Load():
		return ErrClosed
	}
	return nil
}

// failed is nil, or what has made the committer fail; one that is closed has not.
func (c *Committer) failed() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failure
}

// fail makes err final for every log: what the kernel could not write is lost, and
// nobody knows which of the logs it belonged to.
func (c *Committer) fail(doing string, err error) error {
	c.mu.Lock()
	if c.failure == nil {
		c.failure = fmt.Errorf("%w: %s: %w", ErrFailed, doing, err)
		c.log.Error("commit log has failed and takes no more writes", "dir", c.cfg.Dir, "doing", doing, "error", err)
	}
	err = c.failure
	logs := slices.Collect(maps.Keys(c.logs))
	c.mu.Unlock()
	for _, l := range logs {
		l.hooks.Fail(err)
	}
	c.mu.Lock()
	c.notify(logs...)
	c.wakeAll()
	c.mu.Unlock()
	return err
}

// wakeAll wakes who waits for room or for a round. mu is held.
func (c *Committer) wakeAll() {
	c.room.Broadcast()
	if c.waiting != nil {
		close(c.waiting)
		c.waiting = nil
	}
}
