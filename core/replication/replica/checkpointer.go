package replica

import (
	"context"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/replication/partitiondirs"
)

// checkpointer keeps the high watermarks and the loss risks on disk up to date.
type checkpointer struct {
	cfg        *Config
	partitions *partitionTable
	dir        *partitiondirs.Dir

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
		case <-c.dir.LossRisks().Stale():
			if err := c.dir.LossRisks().Save(); err != nil {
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
	checkpoint := c.dir.BeginCheckpoint()
	parts := c.partitions.current()
	if !opened {
		return nil
	}
	if c.written != nil && parts == *c.written && allCheckpointed(parts) {
		return checkpoint.Finish()
	}
	c.written = nil // until the write succeeds, the partitions' values are not those on disk
	marks := make(partitiondirs.HighWatermarks, trie.Len(parts))
	for p := range trie.Values(parts) {
		p.checkpointed = p.highWatermark.Load()
		marks[p.dirKey()] = p.checkpointed
	}
	if err := checkpoint.Write(marks); err != nil {
		return err
	}
	c.written = &parts
	return checkpoint.Finish()
}

func allCheckpointed(parts partitionMap) bool {
	for p := range trie.Values(parts) {
		if p.checkpointed != p.highWatermark.Load() {
			return false
		}
	}
	return true
}
