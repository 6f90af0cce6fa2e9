package partitiondirs

import (
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
)

// A Sink receives a partition's batches from a backend's log, in order.
type Sink func(topic metadata.UUID, partition int32, batches []byte) error

// InUse indexes the copies that are not set aside.
func InUse(copies []Copy) map[PartitionID]*Copy {
	index := map[PartitionID]*Copy{}
	for n, c := range copies {
		if !c.Aside {
			index[PartitionID{c.TopicID, c.Partition}] = &copies[n]
		}
	}
	return index
}

// CopiesAfterReplay returns what [Copies] would after [ReplayCommitLog] and after writing the batches that read passes
// to its sink. It changes nothing.
func CopiesAfterReplay(dataDir string, logger *slog.Logger, read func(Sink) error, images ...*metadata.Image) ([]Copy, error) {
	copies, err := Copies(disk.OS{}, dataDir, images...)
	if err != nil {
		return nil, err
	}
	index := InUse(copies)
	extendByCommitLog(disk.OS{}, index, CommitConfig(dataDir, wal.CommitConfig{}), logger)
	return copies, read(func(topic metadata.UUID, partition int32, batches []byte) error {
		if c := index[PartitionID{topic, partition}]; c != nil {
			c.extend(batches, false)
		}
		return nil
	})
}

// Histories returns what [Copies] would after [ReplayCommitLog], with the Epochs of each copy. It changes nothing.
func Histories(cfg Config, logger *slog.Logger, images ...*metadata.Image) ([]Copy, error) {
	copies, err := Copies(cfg.FS, cfg.DataDir, images...)
	if err != nil || len(copies) == 0 {
		return nil, err
	}
	state := lastDiskState(cfg.FS, cfg.DataDir)
	for i := range copies {
		c := &copies[i]
		last := state.logs[PartitionID{c.TopicID, c.Partition}]
		c.Disputed = !c.Aside && last.disputed
		c.Whole = !c.Aside && state.epoch > 0 && last.risk < election.Truncated
		if c.Epochs, err = log.ReadEpochMarks(cfg.FS, filepath.Join(cfg.DataDir, c.Dir), c.Extent); err != nil {
			return nil, fmt.Errorf("read the leader epochs of %s: %w", c.Dir, err)
		}
	}
	inUse := InUse(copies)
	extendByCommitLog(cfg.FS, inUse, cfg.Commit, logger)
	for id, c := range inUse {
		last := state.logs[id]
		c.Shortened = last.risk >= election.Truncated || c.End < max(last.end, c.Committed)
	}
	return copies, nil
}

// extendByCommitLog counts the records that only the commit log has.
func extendByCommitLog(fsys disk.FS, index map[PartitionID]*Copy, cfg wal.CommitConfig, logger *slog.Logger) {
	onDisk := map[*Copy]Copy{}
	for _, c := range index {
		onDisk[c] = *c
	}
	err := wal.Peek(fsys, cfg, func(o wal.Owner, batches []byte) {
		if c := index[PartitionID{o.TopicID, o.Partition}]; c != nil && batches == nil {
			*c = onDisk[c]
		} else if c != nil {
			c.extend(batches, true)
		}
	})
	if err != nil {
		logger.Warn("cannot read a commit log; that node's partitions may seem shorter than they are", "data_dir", cfg.DataDir, "error", err)
	}
}

// extend counts the batches that would move the copy's end. gaps allows for those that a follower has copied from a
// compacted log.
func (c *Copy) extend(batches []byte, gaps bool) {
	for b, err := range record.Split(batches) {
		if err != nil || b.BaseOffset() > c.End && !gaps {
			return
		}
		if epoch := b.LeaderEpoch(); b.LastOffset() >= c.Start && (epoch > c.LastEpoch || epoch == c.LastEpoch && b.LastOffset() >= c.End) {
			c.End, c.LastEpoch, c.MaxEpoch = b.LastOffset()+1, epoch, max(c.MaxEpoch, epoch)
			c.Epochs = log.MarkBatch(c.Epochs, b)
		}
	}
}
