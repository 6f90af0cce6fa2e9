package wal

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// runWriteBack serves the queue. If the system lacks the call, it only empties the queue. Any other
// error is permanent, like a failed sync.
func (c *Committer) runWriteBack(ctx context.Context) {
	var logs []*Participant
	cache := newBurstCache(c.cfg.BurstCacheBytes)
	for supported := true; ; {
		select {
		case <-ctx.Done():
			return
		case <-c.writeBack.wanted:
		}
		logs = c.writeBack.take(logs)
		for i := 0; supported && i < len(logs); i++ {
			switch err := c.writeBackLog(logs[i], &cache); {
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

// writeBackLog serves one entry of the queue.
func (c *Committer) writeBackLog(l *Participant, cache *burstCache) error {
	c.writeBack.begin(l)
	written, err := l.hooks.WriteBack()
	if err != nil || written.Bytes == 0 {
		return err
	}
	if c.writeBack.undrained += written.Bytes; c.writeBack.undrained >= drainBytes {
		c.writeBack.undrained = 0
		if err := c.drainDevice(); err != nil {
			return err
		}
	}
	cache.add(written, &l.readers)
	return c.evict(cache)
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
