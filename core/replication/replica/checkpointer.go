package replica

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
)

// checkpointer keeps the high watermarks and the doubts on disk up to date.
type checkpointer struct {
	cfg        *Config
	partitions *partitionTable
	newcomers  *newcomers
	doubts     *doubts

	mu      sync.Mutex                          // orders the writes; taken after a partition's mutex
	written *trie.Map[partitionKey, *Partition] // the partitions in the last checkpoint
}

// run writes the high watermarks periodically.
func (c *checkpointer) run(ctx context.Context) error {
	tick := time.NewTicker(c.cfg.CheckpointInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
			if err := c.write(); err != nil {
				return err
			}
		case <-c.doubts.stale:
			if err := c.doubts.save(); err != nil {
				return err
			}
		}
	}
}

// write stores the high watermarks of all partitions if any has changed, so an idle broker leaves
// the disk alone.
func (c *checkpointer) write() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	opened := c.partitions.opened.Load() // until then, the file is the record of which directories are ours
	covered := c.newcomers.size()
	parts := *c.partitions.Load()
	if !opened {
		return nil
	}
	if c.written != nil && parts == *c.written && allCheckpointed(parts) {
		return c.newcomers.drop(covered)
	}
	c.written = nil // until the write succeeds, the partitions' values are not those on disk
	marks := make(map[checkpointKey]int64, parts.Len())
	for p := range parts.Values() {
		p.checkpointed = p.highWatermark.Load()
		marks[checkpointKey{p.topic, p.key.partition, p.key.topic}] = p.checkpointed
	}
	if err := writeCheckpoint(c.cfg.fs(), c.cfg.DataDir, marks); err != nil {
		return err
	}
	c.written = &parts
	wake(c.doubts.stale) // copies of the disk are outdated now
	return c.newcomers.drop(covered)
}

func allCheckpointed(parts partitionMap) bool {
	for p := range parts.Values() {
		if p.checkpointed != p.highWatermark.Load() {
			return false
		}
	}
	return true
}
