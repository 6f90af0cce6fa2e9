package seglog

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/metrics"
	"github.com/quorate/quorate/consensus/sdk/monotonic"
)

// ErrInvalid is wrapped by the error from an Append that conflicts with the log; nothing
// was written.
var ErrInvalid = errors.New("does not fit the log")

// Write is one group's part of a batch. Its fields take effect in order.
type Write struct {
	Group    uint64
	Mark     *Mark
	Truncate uint64  // drop the entries from this index on; 0 = none
	Entries  []Entry // dense; the first may replace existing entries, which truncates the log
	State    *State
	Delete   bool // forget the group
}

// Log is a segment log. See the package comment.
type Log struct {
	dir string
	cfg Config
	fs  FS
	log *slog.Logger

	syncStart monotonic.Instant // zero unless a sync is in progress
	appended  atomic.Int64      // bytes since Open
	syncs     atomic.Int64
	latencies metrics.Latency

	writeMu sync.Mutex // one writer; taken before mu
	failed  error
	closed  bool
	active  *segment
	head    int64 // offset in active at which the base records end
	end     int64 // offset in active of the next record
	synced  int64 // offset in active up to which data is on stable storage
	filled  int64 // size of active
	step    int64 // growStep, except in tests
	block   int64 // blockSize, except in tests
	buf     []byte
	buffers buffers
	direct  directWriter
	spares  spares
	closing sync.WaitGroup               // removed segments
	atRoll  struct{ bytes, syncs int64 } // the Counters when the last segment ended

	mu       sync.RWMutex
	segments []*segment // ascending, the last one is active
	groups   map[uint64]*group
	cache    cache
	// shared is set once the log has had entries of a group other than 1. Only then are entries moved, so a
	// metadata log stays readable by versions that do not know such records.
	shared bool
}

// Append writes the batch. With sync, it and all earlier batches become durable. Without
// sync a crash may lose it, together with everything after it. Any error but ErrInvalid is
// permanent.
func (l *Log) Append(sync bool, batch ...Write) error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	records, size, err := l.records(batch)
	if err != nil {
		return err
	}
	if err = l.append(sync, records, size); err == nil && sync {
		err = l.reclaim(max(size, moveStep))
	}
	if err != nil {
		return l.fail(err)
	}
	return nil
}

func (l *Log) append(sync bool, records []record, size int64) error {
	if len(records) > 0 {
		if l.full(size) {
			if err := l.roll(); err != nil {
				return err
			}
		}
		if err := l.write(records); err != nil {
			return err
		}
	}
	if !sync {
		return nil
	}
	return l.sync()
}

// usable returns the error that prevents further writes, or nil. The caller holds writeMu.
func (l *Log) usable() error {
	if l.failed != nil {
		return l.failed
	}
	if l.closed {
		return fmt.Errorf("segment log: %w", consensus.ErrShuttingDown)
	}
	return nil
}

func (l *Log) fail(err error) error {
	l.failed = fmt.Errorf("segment log: %w: %w", consensus.ErrStorageFailed, err)
	return l.failed
}

// write appends records to the active segment and applies them in memory. The caller holds
// writeMu.
func (l *Log) write(records []record) error {
	if err := l.writeFile(records); err != nil {
		return fmt.Errorf("write %s at %d: %w", l.active.name, l.end, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range records {
		if err := l.apply(&records[i], l.active, l.end); err != nil {
			return err
		}
		l.remember(&records[i])
		l.end += records[i].size()
	}
	return nil
}

// apply applies one record in memory. The caller holds mu or has exclusive access.
func (l *Log) apply(r *record, s *segment, offset int64) error {
	s.used += r.size()
	if r.kind == kindEnd {
		return nil
	}
	l.shared = l.shared || (r.group != uint64(consensus.Metadata) && (r.kind == kindEntry || r.kind == kindMoved))
	g := l.groups[r.group]
	if r.kind == kindDelete {
		if g != nil {
			g.drop(g.entries)
			delete(l.groups, r.group)
		}
		return nil
	}
	if g == nil {
		g = &group{id: r.group}
		l.groups[r.group] = g
	}
	if err := g.apply(r, s, offset); err != nil {
		return fmt.Errorf("group %d: %w", r.group, err)
	}
	return nil
}

func (l *Log) sync() error {
	start := time.Now()
	l.syncStart.Store(start)
	defer l.syncStart.Clear()
	if err := l.active.file.Sync(); err != nil {
		return fmt.Errorf("sync %s: %w", l.active.name, err)
	}
	now := time.Now()
	l.latencies.Record(now, now.Sub(start))
	l.syncs.Add(1)
	l.synced = l.end
	return nil
}

// SyncAge returns how long the sync in progress has taken, or 0 if there is none. It
// takes no lock.
func (l *Log) SyncAge() time.Duration { return l.syncStart.Age() }

// Counters returns the bytes written and the syncs made since Open.
func (l *Log) Counters() (bytes, syncs int64) { return l.appended.Load(), l.syncs.Load() }

// Close syncs and closes the log.
func (l *Log) Close() error {
	l.spares.stop()
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	if l.closed {
		return nil
	}
	l.closed = true
	l.buffers.close()
	l.direct.reset()
	l.closing.Wait()
	var errs []error
	if l.failed == nil {
		if err := l.sync(); err != nil {
			errs = append(errs, l.fail(err))
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.segments {
		errs = append(errs, s.file.Close())
	}
	return errors.Join(errs...)
}
