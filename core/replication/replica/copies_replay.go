package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
)

// A Sink receives a partition's batches from a backend's log, in order.
type Sink func(topic metadata.UUID, partition int32, batches []byte) error

// inUse indexes the copies that are not set aside.
func inUse(copies []Copy) map[partitionKey]*Copy {
	index := map[partitionKey]*Copy{}
	for n, c := range copies {
		if !c.Aside {
			index[partitionKey{c.TopicID, c.Partition}] = &copies[n]
		}
	}
	return index
}

// ReplayLoglets is like [ReplayCommitLog], and then also writes what read passes to its sink. It skips a partition that
// is damaged, or that the batches do not continue. It may be repeated, and the loglets can still run afterwards.
func ReplayLoglets(cfg Config, logger *slog.Logger, read func(Sink) error, images ...*metadata.Image) error {
	if err := ReplayCommitLog(cfg, logger, images...); err != nil {
		return err
	}
	copies, err := Copies(cfg.DataDir, images...)
	if err != nil {
		return err
	}
	cfg.Log.Sync = log.SyncElsewhere // Close syncs
	r := logletReplay{cfg: cfg, log: logger, files: filecache.New(cfg.maxOpenFiles()), copies: inUse(copies), open: map[*Copy]*log.Log{}}
	err = read(r.write)
	for _, l := range r.open {
		err = errors.Join(err, l.Close())
	}
	if err != nil || len(r.open) == 0 {
		return err
	}
	return ReplayCommitLog(cfg, logger, images...) // to forget where the logs ended before
}

type logletReplay struct {
	cfg    Config
	log    *slog.Logger
	files  *filecache.Cache
	copies map[partitionKey]*Copy
	open   map[*Copy]*log.Log
}

func (r *logletReplay) write(topic metadata.UUID, partition int32, batches []byte) error {
	key := partitionKey{topic, partition}
	c := r.copies[key]
	if c == nil {
		return nil
	}
	if r.open[c] == nil {
		l, err := log.Open(filepath.Join(r.cfg.DataDir, c.Dir), r.cfg.Log, r.log, log.WithTopicID(topic), log.WithFiles(r.files))
		if _, damaged := errors.AsType[*log.CorruptError](err); damaged {
			r.skip(key, err)
			return nil
		} else if err != nil {
			return err
		}
		r.open[c] = l
	}
	switch err := salvage(r.open[c], batches, min(c.Committed, c.End), func(int64) {}); {
	case errors.Is(err, log.ErrFailed):
		return fmt.Errorf("write to %s: %w", c.Name(), err)
	case err != nil && !errors.Is(err, errSuperseded): // the batches of a later loglet may still fit
		r.skip(key, err)
	}
	return nil
}

func (r *logletReplay) skip(key partitionKey, why error) {
	r.log.Warn("cannot complete a partition from its backend's log", "partition", r.copies[key].Name(), "error", why)
	delete(r.copies, key)
}

// CopiesAfterReplay returns what [Copies] would after [ReplayLoglets], and changes nothing.
func CopiesAfterReplay(dataDir string, logger *slog.Logger, read func(Sink) error, images ...*metadata.Image) ([]Copy, error) {
	copies, err := Copies(dataDir, images...)
	if err != nil {
		return nil, err
	}
	index, onDisk := inUse(copies), map[*Copy]log.Extent{}
	for _, c := range index {
		onDisk[c] = c.Extent
	}
	err = wal.Peek(disk.OS{}, Config{DataDir: dataDir}.commit(), func(o wal.Owner, batches []byte) {
		if c := index[partitionKey{o.TopicID, o.Partition}]; c != nil && batches == nil {
			c.Extent = onDisk[c]
		} else if c != nil {
			c.extend(batches, true)
		}
	})
	if err != nil {
		logger.Warn("cannot read a commit log; that node's partitions may seem shorter than they are", "data_dir", dataDir, "error", err)
	}
	return copies, read(func(topic metadata.UUID, partition int32, batches []byte) error {
		if c := index[partitionKey{topic, partition}]; c != nil {
			c.extend(batches, false)
		}
		return nil
	})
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
		}
	}
}
