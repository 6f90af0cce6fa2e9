// Package pagecache steers how the kernel caches partition logs. It is an optimization: durability does not
// depend on it, and a nil *Manager turns it off.
//
// Appends leave dirty pages behind. If only checkpoints or the kernel's timer wrote them, seconds of data would
// reach the disk at once and delay every sync. The [Manager] therefore starts write-back in small steps. During
// a burst it also evicts pages that are unlikely to be read again, so that new records reuse them, and lets followers
// bypass the cache (ADR 0012).
//
// Each log tells its [Tracker] of appends and reads. Those calls do not block, and are safe for concurrent use.
package pagecache

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
)

// drainBytes is how much is written back between two drains of the disk's own cache.
const drainBytes = 32 << 20

// Config configures a Manager.
type Config struct {
	// Enabled is the off switch: without it, the kernel alone manages the cache. Default true.
	Enabled bool
	// BurstBytes is how much of a burst of appends stays in the page cache; 0 disables eviction. Followers
	// without readers keep less. Default 256 MiB.
	BurstBytes int64
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config { return Config{Enabled: true, BurstBytes: 256 << 20} }

// Paths tells a Manager about the disks.
type Paths struct {
	Unchanged string // a file on the logs' disk that rarely changes
	CommitLog string // the commit log's directory
}

// A Manager writes back and evicts the pages of all logs on one disk.
type Manager struct {
	fsys  disk.FS
	paths Paths
	log   *slog.Logger

	mu     sync.Mutex
	due    []*Tracker    // each at most once
	wanted chan struct{} // capacity 1

	// Owned by Run.
	burst     burst
	undrained int64 // bytes
}

// New returns a manager, or nil unless cfg.Enabled is set.
func New(cfg Config, fsys disk.FS, paths Paths, log *slog.Logger) *Manager {
	if !cfg.Enabled {
		return nil
	}
	return &Manager{fsys: fsys, paths: paths, log: log, wanted: make(chan struct{}, 1), burst: newBurst(cfg.BurstBytes)}
}

// Run serves the logs until ctx ends, or the file system turns out not to support write-back. The caller must
// treat an error like a failed sync of every log.
func (m *Manager) Run(ctx context.Context) error {
	if m == nil {
		return nil
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-m.wanted:
		}
		for _, t := range m.takeDue() {
			switch err := m.writeBack(t); {
			case errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL):
				m.log.Warn("write-back is not supported; expect latency spikes during checkpoints", "error", err)
				return nil
			case err != nil:
				return fmt.Errorf("write back before a checkpoint: %w", err)
			}
		}
	}
}

func (m *Manager) add(t *Tracker) {
	m.mu.Lock()
	m.due = append(m.due, t)
	m.mu.Unlock()
	select {
	case m.wanted <- struct{}{}:
	default:
	}
}

func (m *Manager) takeDue() (due []*Tracker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	due, m.due = m.due, nil
	return due
}

func (m *Manager) writeBack(t *Tracker) error {
	t.queued.Store(false) // first, so that later appends queue it again
	written, err := t.log.WriteBack(m.bypasses(t))
	if err != nil || written.Bytes == 0 {
		return err
	}
	t.uncached.Store(written.Uncached)
	if m.undrained += written.Bytes; m.undrained >= drainBytes {
		m.undrained = 0
		if err := m.drain(); err != nil {
			return err
		}
	}
	m.burst.add(written, t)
	for e, ok := m.burst.nextEviction(); ok; e, ok = m.burst.nextEviction() {
		if e.tracker.log.Err() != nil {
			continue // after a failed sync, the cache may hold the only copy
		}
		if err := m.fsys.Evict(e.File, e.Position, e.Bytes); err != nil {
			return err
		}
		e.tracker.evicted(e.Extent)
	}
	return nil
}

// bypasses reports whether a log may be written directly. An append can then have to wait for the logs' disk,
// which is harmless only if its sync waits for that disk anyway.
func (m *Manager) bypasses(t *Tracker) bool {
	return t.idleFollower() && time.Since(t.lastInBurst) < burstGrace && !disk.Separate(m.fsys, m.paths.Unchanged, m.paths.CommitLog)
}

// drain empties the disk's write cache, by syncing an unchanged file.
//
// Write-back only moves data into that cache, which holds gigabytes on a virtual disk. The next sync of
// any file would then occupy the disk for a second, and stall every append that needs it.
func (m *Manager) drain() error {
	f, err := m.fsys.OpenFile(m.paths.Unchanged, os.O_RDWR)
	if err != nil { // for example, no free descriptor; only latency suffers
		m.log.Debug("cannot drain the disk's write cache", "error", err)
		return nil
	}
	return errors.Join(f.Sync(), f.Close())
}
