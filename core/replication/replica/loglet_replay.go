package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/logdir"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/filecache"
)

// ReplayLoglets is like [logdir.ReplayCommitLog], and then also writes what read passes to its sink. It skips a
// partition that is damaged, or that the batches do not continue. It may be repeated, and the loglets can still run
// afterwards.
func ReplayLoglets(cfg Config, logger *slog.Logger, read func(logdir.Sink) error, images ...*metadata.Image) error {
	if err := logdir.ReplayCommitLog(cfg.DirConfig(), logger, images...); err != nil {
		return err
	}
	copies, err := logdir.Copies(cfg.DataDir, images...)
	if err != nil {
		return err
	}
	cfg.Log.Sync = log.SyncElsewhere // Close syncs
	r := logletReplay{cfg: cfg, log: logger, files: filecache.New(cfg.maxOpenFiles()), copies: logdir.InUse(copies), open: map[*logdir.Copy]*log.Log{}}
	err = read(r.write)
	for _, l := range r.open {
		err = errors.Join(err, l.Close())
	}
	if err != nil || len(r.open) == 0 {
		return err
	}
	return logdir.ReplayCommitLog(cfg.DirConfig(), logger, images...) // to forget where the logs ended before
}

type logletReplay struct {
	cfg    Config
	log    *slog.Logger
	files  *filecache.Cache
	copies map[logdir.PartitionID]*logdir.Copy
	open   map[*logdir.Copy]*log.Log
}

func (r *logletReplay) write(topic metadata.UUID, partition int32, batches []byte) error {
	key := logdir.PartitionID{TopicID: topic, Partition: partition}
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

func (r *logletReplay) skip(key logdir.PartitionID, why error) {
	r.log.Warn("cannot complete a partition from its backend's log", "partition", r.copies[key].Name(), "error", why)
	delete(r.copies, key)
}
