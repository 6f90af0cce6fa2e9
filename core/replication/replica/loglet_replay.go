package replica

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/quarantine"
)

// Replay describes what [ReplayLoglets] writes.
type Replay struct {
	// Read passes the batches in the backends' logs to a sink.
	Read func(partitiondirs.Sink) error
	// Images name the partitions; see [partitiondirs.Copies].
	Images []*metadata.Image
}

// Replaced describes records that a replay has set aside, because a backend's log has others at their offsets.
type Replaced struct {
	Partition string `json:"partition"`
	From      int64  `json:"from"`
	End       int64  `json:"end"`
	Entry     string `json:"entry"` // see package quarantine
}

// ReplayLoglets is like [partitiondirs.ReplayCommitLog], and then also writes the batches in the backends' logs. It skips a
// partition that is damaged, or that the batches do not continue. It may be repeated, and the loglets can still run
// afterwards.
func ReplayLoglets(cfg Config, logger *slog.Logger, replay Replay) ([]Replaced, error) {
	if err := partitiondirs.ReplayCommitLog(cfg.DirConfig(), logger, replay.Images...); err != nil {
		return nil, err
	}
	copies, err := partitiondirs.Copies(cfg.fs(), cfg.DataDir, replay.Images...)
	if err != nil {
		return nil, err
	}
	if err := partitiondirs.SyncCopies(cfg.fs(), cfg.DataDir, copies); err != nil {
		return nil, err
	}
	r := logletReplay{stoppedLogs: newStoppedLogs(cfg, logger), copies: partitiondirs.InUse(copies), open: map[*partitiondirs.Copy]stoppedDiscarder{}}
	err = replay.Read(r.write)
	for _, d := range r.open {
		err = errors.Join(err, d.log.Close())
	}
	if err != nil || len(r.open) == 0 {
		return r.replaced, err
	}
	return r.replaced, partitiondirs.ReplayCommitLog(cfg.DirConfig(), logger, replay.Images...) // to forget where the logs ended before
}

// RepeatDeletions advances the starts of a stopped broker's logs to offsets before which other replicas have deleted the
// records. The commit log must have been replayed.
func RepeatDeletions(cfg Config, logger *slog.Logger, deletions []partitiondirs.Deletion, images ...*metadata.Image) error {
	if len(deletions) == 0 {
		return nil
	}
	logs := newStoppedLogs(cfg, logger)
	for _, deletion := range deletions {
		d, err := logs.openLog(&deletion.Copy)
		if _, damaged := errors.AsType[*log.CorruptError](err); damaged { // it does not lead before it has been repaired
			logger.Warn("cannot repeat a deletion of records in a damaged partition", "partition", deletion.Name(), "error", err)
			continue
		}
		if err == nil {
			err = errors.Join(d.repeat(deletion), d.log.Close())
		}
		if err != nil {
			return fmt.Errorf("delete the records of %s before offset %d: %w", deletion.Name(), deletion.Before, err)
		}
	}
	return partitiondirs.ReplayCommitLog(cfg.DirConfig(), logger, images...) // as in ReplayLoglets
}

// repeat deletes records as other replicas have. If that is doubtful, it first sets them aside.
func (d stoppedDiscarder) repeat(deletion partitiondirs.Deletion) error {
	if end := min(deletion.Before, d.log.End()); deletion.Doubtful && d.log.Start() < end {
		const doubt = "other replicas have deleted these offsets, and may have had other records there"
		if _, err := d.aside.SaveRange(d.origin, d.log, d.log.Start(), end, doubt); err != nil {
			return fmt.Errorf("%w: %w", errNotAside, err)
		}
	}
	return d.deleteBefore(deletion.Before)
}

// stoppedLogs opens the logs of a broker that does not run.
type stoppedLogs struct {
	cfg   Config
	log   *slog.Logger
	files *filecache.Cache
	aside *quarantine.Store
}

func newStoppedLogs(cfg Config, logger *slog.Logger) stoppedLogs {
	cfg.Log.Sync = log.SyncElsewhere // Close syncs
	return stoppedLogs{cfg: cfg, log: logger, files: filecache.New(cfg.maxOpenFiles()), aside: quarantine.New(cfg.fs(), cfg.DataDir, logger)}
}

// openLog returns the discarder of a copy, whose log the caller must close.
func (s stoppedLogs) openLog(c *partitiondirs.Copy) (stoppedDiscarder, error) {
	l, err := log.Open(filepath.Join(s.cfg.DataDir, c.Dir), s.cfg.Log, s.log, log.WithTopicID(c.TopicID), log.WithFiles(s.files), log.WithFS(s.cfg.fs()))
	origin := quarantine.Origin{Topic: c.Topic, TopicID: c.TopicID, Partition: c.Partition}
	return stoppedDiscarder{log: l, origin: origin, aside: s.aside}, err
}

type logletReplay struct {
	stoppedLogs
	copies   map[partitiondirs.PartitionID]*partitiondirs.Copy
	open     map[*partitiondirs.Copy]stoppedDiscarder
	replaced []Replaced
}

func (r *logletReplay) write(topic metadata.UUID, partition int32, batches []byte) error {
	key := partitiondirs.PartitionID{TopicID: topic, Partition: partition}
	c := r.copies[key]
	if c == nil {
		return nil
	}
	if _, ok := r.open[c]; !ok {
		d, err := r.openLog(c)
		if _, damaged := errors.AsType[*log.CorruptError](err); damaged {
			r.skip(key, err)
			return nil
		} else if err != nil {
			return err
		}
		r.open[c] = d
	}
	committed := min(c.Committed, c.End)
	err := salvage(r.open[c].log, batches, committed, func(from int64) error { return r.cut(c, from) })
	switch {
	case errors.Is(err, log.ErrFailed), errors.Is(err, errNotAside):
		return fmt.Errorf("write to %s: %w", c.Name(), err)
	case err != nil && !errors.Is(err, errSuperseded): // the batches of a later loglet may still fit
		r.skip(key, err)
	}
	return nil
}

func (r *logletReplay) cut(c *partitiondirs.Copy, from int64) error {
	d := r.open[c]
	end := d.log.End()
	entry, err := d.cut(from, "the backend's log had other records at these offsets")
	if entry != "" {
		r.replaced = append(r.replaced, Replaced{Partition: c.Name(), From: from, End: end, Entry: entry})
	}
	return err
}

func (r *logletReplay) skip(key partitiondirs.PartitionID, why error) {
	r.log.Warn("cannot complete a partition from its backend's log", "partition", r.copies[key].Name(), "error", why)
	delete(r.copies, key)
}
