package log

import (
	"fmt"
	"sync/atomic"

	"github.com/quorate/quorate/core/storage/log/writeback"
)

// Log is one partition's log. Each of its parts owns its state, and none refers back to the Log.
//
// It has one mutex, writer.mu, which guards what appends change. Slow file operations belong to the
// maintainer, which one goroutine at a time borrows, so that a sync does not block appends. The order of
// acquisition is: the compaction slot, the maintainer, writer.mu, then the committer's locks. Open
// files and the reader's caches have private locks, which callers never see.
type Log struct {
	// Shared by all parts, and safe to use without a lock.
	dir     *directory // file names and file operations
	health  *health    // whether the log has failed (set by any part) or is closed (set by Close or Discard)
	journal *journal   // the link to the commit log, and the sync mode (set by Reconfigure)
	pub     *published // what readers see

	reader *reader // reads and verifies batches; changes only its caches, and leaves repairs to the writer
	writer *writer // appends; owns the config, the lowest accepted leader epoch, the producers and the active segment

	maintainer chan maintainer // holds the only maintainer while it is not borrowed
	compaction compactionSlot  // admits one Clean at a time, and lets Close interrupt it
}

// maintainer is the only way to reach the parts that sync and remove files. It belongs to the goroutine
// that has received it from Log.maintainer.
type maintainer struct {
	syncer *syncer // syncs files; owns log-checkpoint and leader-epoch-checkpoint
	pruner *pruner // removes records: truncation, retention and installing compacted segments
}

// published is the state that any goroutine may read without a lock. The comments say which part
// changes each field.
type published struct {
	// The writer extends these three and the pruner cuts them, both under writer.mu.
	view   atomic.Pointer[view]
	end    atomic.Int64
	epochs epochCache

	start atomic.Int64 // written by the pruner, under writer.mu
	gaps  atomic.Bool  // written by the syncer or the pruner; mirrors the checkpoint

	// The committer or the syncer raises durable. The pruner lowers it under writer.mu, after it has
	// committed all queued appends.
	durable atomic.Int64

	replay atomic.Pointer[pendingReplay] // usually nil; written under writer.mu

	erased erasures // written by the compaction

	pages writeback.Tracker // the writer and the readers report to it
}

// giveBack returns the borrowed maintainer.
func (l *Log) giveBack(m maintainer) { l.maintainer <- m }

// maintain lends the maintainer to f, unless the log has failed or is closed. Appends continue meanwhile.
func (l *Log) maintain(f func(maintainer) error) error {
	m := <-l.maintainer
	defer l.giveBack(m)
	if err := l.health.err(); err != nil {
		return err
	}
	return f(m)
}

// exclusively lends the maintainer to f under writer.mu, whatever the log's health. Only reads continue
// meanwhile.
func (l *Log) exclusively(f func(maintainer) error) error {
	m := <-l.maintainer
	defer l.giveBack(m)
	l.writer.mu.Lock()
	defer l.writer.mu.Unlock()
	return f(m)
}

// Err returns ErrFailed or ErrClosed if the log no longer accepts writes, and nil otherwise.
func (l *Log) Err() error { return l.health.err() }

// Start returns the first readable offset.
func (l *Log) Start() int64 { return l.pub.start.Load() }

// End returns the offset of the next record.
func (l *Log) End() int64 { return l.pub.end.Load() }

// Durable returns the offset before which all records are on stable storage. Only Truncate and Reset
// lower it.
func (l *Log) Durable() int64 { return l.pub.durable.Load() }

// Safe returns the offset before which appends may be acknowledged: Durable with SyncAlways, otherwise
// End.
func (l *Log) Safe() int64 {
	if l.journal.syncMode() == SyncAlways {
		return l.pub.durable.Load()
	}
	return l.pub.end.Load()
}

// Gaps reports whether offsets may be missing because this log, or one it was copied from, was
// compacted.
func (l *Log) Gaps() bool { return l.pub.gaps.Load() }

// Size returns the total size of the segments in bytes.
func (l *Log) Size() int64 {
	var size int64
	for _, s := range l.pub.view.Load().segments {
		size += s.size.Load()
	}
	return size
}

// ActiveBase returns the base offset of the active segment.
func (l *Log) ActiveBase() int64 { return l.pub.view.Load().active().base }

// Reconfigure changes the config of an open log, except for MaxBatchBytes.
func (l *Log) Reconfigure(cfg Config) error {
	if err := cfg.Validate(); err != nil {
		return fmt.Errorf("log config: %w", err)
	}
	return l.exclusively(func(m maintainer) error {
		if cfg.Sync < l.writer.cfg.Sync && l.Durable() < l.End() {
			// The commit log only covers later appends, so earlier ones must be durable first.
			if err := m.syncer.sync(); err != nil {
				return err
			}
		}
		if cfg.Sync > l.writer.cfg.Sync { // buffered appends are about to count as safe
			if err := l.pub.view.Load().active().file.Flush(); err != nil {
				return l.health.fail("append", err)
			}
		}
		l.writer.configure(cfg)
		return nil
	})
}
