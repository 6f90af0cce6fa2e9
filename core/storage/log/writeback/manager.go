// Package writeback steers how the kernel caches partition logs. It is an optimization: durability does not
// depend on it, and a nil *Manager turns it off.
//
// Appends leave dirty pages behind. If only checkpoints or the kernel's timer wrote them, seconds of data would
// reach the disk at once and delay every sync. The [Manager] therefore starts write-back in small steps. During
// a burst it routes appends past the cache. Where that is impossible, it evicts the pages that are unlikely to be read
// again, so that new records reuse them (ADR 0012).
//
// Each log tells its [Tracker] of appends and reads. Those calls do not block, and are safe for concurrent use.
package writeback

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sync/errgroup"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/filecache"
)

const (
	// drainBytes is how much is written back between two drains of the disk's own cache.
	drainBytes = 32 << 20
	// maxWriters is how many logs are written back at once. A direct write waits for the disk, but more of them would queue
	// at the device ahead of the commit log's syncs.
	maxWriters = 2
)

// Config configures a Manager.
type Config struct {
	// Enabled is the off switch: without it, the kernel alone manages the cache. Default true.
	Enabled bool
	// BurstBytes is how much of a burst of appends stays in memory; 0 disables direct writes and eviction. The logs' file
	// cache should have a pool of this size. Default 256 MiB.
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
	rate      meter
	window    window
	undrained int64 // bytes
}

// New returns a manager, or nil unless cfg.Enabled is set.
func New(cfg Config, fsys disk.FS, paths Paths, log *slog.Logger) *Manager {
	if !cfg.Enabled {
		return nil
	}
	return &Manager{
		fsys: fsys, paths: paths, log: log, wanted: make(chan struct{}, 1),
		rate: newMeter(cfg.BurstBytes), window: window{limit: cfg.BurstBytes},
	}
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
		switch err := m.writeBack(m.takeDue()); {
		case errors.Is(err, errors.ErrUnsupported) || errors.Is(err, syscall.EINVAL):
			m.log.Warn("write-back is not supported; expect latency spikes during checkpoints", "error", err)
			return nil
		case err != nil:
			return fmt.Errorf("write back before a checkpoint: %w", err)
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

func (m *Manager) writeBack(due []*Tracker) error {
	extents := make([]Extent, len(due))
	var writers errgroup.Group
	writers.SetLimit(maxWriters)
	for i, t := range due {
		t.queued.Store(false) // first, so that later appends queue it again
		route := m.route(t)
		writers.Go(func() (err error) {
			extents[i], err = t.log.WriteBack(route)
			return err
		})
	}
	if err := writers.Wait(); err != nil {
		return err
	}
	for i, t := range due {
		if err := m.record(extents[i], t); err != nil {
			return err
		}
	}
	return nil
}

// record counts an extent, and evicts those that it displaces.
func (m *Manager) record(written Extent, t *Tracker) error {
	m.rate.add(written.Bytes)
	t.fanOut.addWritten(written.Bytes)
	if !written.Uncached { // a log that is written directly shares its disk with one that is synced all the time
		m.undrained += written.Bytes
	}
	if m.undrained >= drainBytes {
		m.undrained = 0
		if err := m.drain(); err != nil {
			return err
		}
	}
	m.window.add(written, t)
	for e, ok := m.window.nextEviction(); ok; e, ok = m.window.nextEviction() {
		if err := m.evict(e); err != nil {
			return err
		}
	}
	return nil
}

func (m *Manager) evict(e cachedExtent) error {
	if e.tracker.log.Err() != nil {
		return nil //nolint:nilerr // after a failed sync, the cache may hold the only copy
	}
	if !e.Uncached { // the pool drops the others by itself, at about this time
		if err := m.fsys.Evict(e.File, e.Position, e.Bytes); err != nil {
			return err
		}
	}
	e.tracker.evicted(e.Extent)
	return nil
}

// route chooses the way of a log's next appends.
func (m *Manager) route(t *Tracker) filecache.Route {
	route, limit := filecache.DirectKept, burstTime
	if t.idleFollower() {
		route, limit = filecache.Direct, followerTime
	}
	if !t.needsOnlyTheWindow() || t.fanOut.high || !m.rate.fasterThan(limit) {
		return filecache.Cached
	}
	// An append that finds the pool full waits for the logs' disk, which is harmless only if its sync waits for that disk anyway.
	if disk.Separate(m.fsys, m.paths.Unchanged, m.paths.CommitLog) {
		return filecache.Cached
	}
	return route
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
