package wal

import (
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus/sdk/directbuffer"
)

// workers tracks the committer's goroutines.
type workers struct {
	stop    context.CancelFunc // nil with WithManualSteps
	running sync.WaitGroup
}

// wakeups are the channels that wake the workers. Each has a capacity of 1; see kick.
type wakeups struct {
	roundNow    chan struct{} // run a round now
	roundSoon   chan struct{} // run a round within SyncInterval
	notifier    chan struct{} // toNotify is not empty
	files       chan struct{} // prepare a ring file
	checkpoints chan struct{} // ring files could be freed
}

func newWakeups() wakeups {
	signal := func() chan struct{} { return make(chan struct{}, 1) }
	return wakeups{signal(), signal(), signal(), signal(), signal()}
}

// lazyLimits bound how long lazy appends wait for a round, and how many bytes may wait. See SetSyncLimits.
type lazyLimits struct{ interval, bytes atomic.Int64 }

// start runs rounds, maintenance and callbacks until Close.
func (c *Committer) start() {
	ctx, stop := context.WithCancel(context.Background())
	c.workers.stop = stop
	for _, run := range []func(context.Context){c.runRounds, c.runFiles, c.runCheckpoints, runTrims, c.runFlushes, c.runNotifier} {
		c.workers.running.Go(func() { run(ctx) })
	}
}

// SetSyncLimits replaces CommitConfig.SyncInterval and SyncIntervalBytes for later appends. Both must be positive.
func (c *Committer) SetSyncLimits(interval time.Duration, bytes int64) {
	c.lazy.interval.Store(int64(interval))
	c.lazy.bytes.Store(bytes)
}

func (c *Committer) lazyWait() time.Duration { return time.Duration(c.lazy.interval.Load()) }

// runRounds commits the queue on request, or after SyncInterval if it holds only lazy appends.
func (c *Committer) runRounds(ctx context.Context) {
	timer := time.NewTimer(c.lazyWait())
	timer.Stop()
	armed := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake.roundSoon:
			if !armed {
				timer.Reset(c.lazyWait())
				armed = true
			}
			continue
		case <-timer.C:
		case <-c.wake.roundNow:
		}
		timer.Stop()
		began := time.Now()
		// The goroutines that the last round woke are queued on this thread's processor, and would wait
		// there while it blocks on the disk.
		runtime.Gosched()
		_ = c.commitQueue()                           // every log is notified of an error
		if armed = len(c.wake.roundSoon) > 0; armed { // these appends may have waited for the whole Commit already
			timer.Reset(c.lazyWait() - time.Since(began))
		}
	}
}

// Prepare creates the next ring file ahead of its use, if one is needed.
func (c *Committer) Prepare() error { return c.ring.Prepare() }

// runFiles prepares ring files. An error is not fatal here, because a full disk also fails the next
// write.
func (c *Committer) runFiles(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake.files:
		}
		if err := c.Prepare(); err != nil {
			c.log.Warn("cannot prepare a commit log file; retrying in a minute", "dir", c.cfg.Dir, "error", err)
		}
	}
}

// runCheckpoints frees full files at most every CheckpointInterval, or immediately once half of the
// ring is used.
func (c *Committer) runCheckpoints(ctx context.Context) {
	timer := time.NewTimer(c.cfg.CheckpointInterval)
	defer timer.Stop()
	last := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-c.wake.checkpoints:
		}
		full, _ := c.ring.Full()
		wait := c.cfg.CheckpointInterval - time.Since(last)
		if full == 0 || c.Err() != nil {
			continue
		}
		if !c.urgent() && wait > 0 {
			timer.Reset(wait)
			continue
		}
		_ = c.checkpoint(full) // every log is notified of an error
		last = time.Now()
	}
}

// trimInterval is how long unused write buffers stay in memory, at least. An idle Go process collects its
// garbage as often.
const trimInterval = 2 * time.Minute

// runTrims returns the ring's unused write buffers to the system.
func runTrims(ctx context.Context) {
	tick := time.NewTicker(trimInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			directbuffer.Buffers.Trim()
		}
	}
}

// runNotifier calls the logs' callbacks. One call covers all rounds since the previous call.
func (c *Committer) runNotifier(ctx context.Context) {
	var logs []*Participant
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.wake.notifier:
		}
		logs = c.takePending(logs[:0])
		c.progress.mark(notifying, true)
		for _, l := range logs {
			l.hooks.OnDurable()
		}
		c.progress.mark(notifying, false)
		clear(logs)
	}
}

func (c *Committer) takePending(into []*Participant) []*Participant {
	c.mu.Lock()
	defer c.mu.Unlock()
	into = append(into, c.toNotify...)
	for i, l := range c.toNotify {
		l.notifying = false
		c.toNotify[i] = nil
	}
	c.toNotify = c.toNotify[:0]
	return into
}
