package wal

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/wal/disk"
)

// writeBackQueue lists the logs that have asked for write-back, each at most once.
//
// Appends leave dirty pages behind, in every sync mode. If only checkpoints or the kernel's timer wrote
// them, seconds of data would reach the device at once and delay every sync and append.
type writeBackQueue struct {
	mu     sync.Mutex
	logs   []*Participant
	wanted chan struct{} // capacity 1
}

// WantWriteBack schedules a call to Hooks.WriteBack. It does not block.
func (p *Participant) WantWriteBack() {
	if p.writingBack.Swap(true) {
		return
	}
	q := &p.c.writeBack
	q.mu.Lock()
	q.logs = append(q.logs, p)
	q.mu.Unlock()
	kick(q.wanted)
}

// take drains the queue and reuses spare as its storage.
func (q *writeBackQueue) take(spare []*Participant) (logs []*Participant) {
	clear(spare)
	q.mu.Lock()
	defer q.mu.Unlock()
	logs, q.logs = q.logs, spare[:0]
	return logs
}

// runWriteBack serves the queue. If the system lacks the call, it only empties the queue. Any other
// error is permanent, like a failed sync.
func (c *Committer) runWriteBack(ctx context.Context) {
	var logs []*Participant
	var undrained int64
	cache := newBurstCache(c.cfg.BurstCacheBytes)
	// An append can have to wait for a direct write. On a separate data disk, that would expose producers to
	// stalls that the page cache hides.
	oneDisk := !disk.Separate(c.fsys, c.cfg.Dir, c.cfg.DataDir)
	for supported := true; ; {
		select {
		case <-ctx.Done():
			return
		case <-c.writeBack.wanted:
		}
		logs = c.writeBack.take(logs)
		for i := 0; supported && i < len(logs); i++ {
			logs[i].writingBack.Store(false)
			written, err := logs[i].hooks.WriteBack(oneDisk && logs[i].readers.unread())
			if undrained += written.Bytes; err == nil && undrained >= drainBytes {
				undrained, err = 0, c.drainDevice()
			}
			if err == nil {
				cache.add(written, &logs[i].readers)
				err = c.evict(&cache)
			}
			switch {
			case errors.Is(err, errors.ErrUnsupported) || errors.Is(err, unix.EINVAL):
				c.log.Warn("write-back is not supported; expect latency spikes during checkpoints", "dir", logs[i].dir, "error", err)
				supported = false
			case err != nil:
				_ = c.fail("write back before a checkpoint", err) // notifies every log
				return
			}
		}
	}
}

// evict removes the extents that cache has chosen from the page cache. After a failure the cache may
// hold their only copy.
func (c *Committer) evict(cache *burstCache) error {
	for e, ok := cache.nextEviction(); ok && c.failed() == nil; e, ok = cache.nextEviction() {
		if err := c.fsys.Evict(e.File, e.Position, e.Bytes); err != nil {
			return err
		}
	}
	return nil
}

// drainBytes is how much is written back between two calls of drainDevice.
const drainBytes = 32 << 20

// drainDevice empties the write cache of the data directory's disk, by syncing an unchanged file.
//
// Write-back only moves data into that cache, which holds gigabytes on a virtual disk. The next sync of
// any file would then occupy the disk for a second, and stall every append that needs it.
func (c *Committer) drainDevice() error {
	f, err := c.fsys.OpenFile(filepath.Join(c.cfg.DataDir, referenceFile), os.O_RDWR)
	if err != nil { // for example, no free descriptor; only latency suffers
		c.log.Debug("cannot drain the disk's write cache", "error", err)
		return nil
	}
	return errors.Join(f.Sync(), f.Close())
}
