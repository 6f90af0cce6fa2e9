package replica

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	sdkdir "github.com/quorate/quorate/consensus/sdk/datadir"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/wal"
)

// prepare makes the data directory ready for the logs of the assigned partitions that are not open yet.
func (d *directory) prepare(img *metadata.Image, assigned map[partitionKey]assignment) error {
	if d.marks == nil {
		if err := d.recoverLastRun(img, assigned); err != nil {
			return err
		}
	}
	return d.tenancy.admit(assigned, *d.partitions.Load(), d.partitions.opened.Load(), d.marks)
}

// recoverLastRun reads what the last run has left, and compares it with the first image.
func (d *directory) recoverLastRun(img *metadata.Image, assigned map[partitionKey]assignment) error {
	if err := d.cfg.fs().MkdirAll(d.cfg.DataDir); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	marks, err := readCheckpoint(d.cfg.fs(), d.cfg.DataDir)
	if isDamaged(err) && !errors.Is(err, errCheckpointVersion) {
		d.log.Warn("file is damaged; learning the high watermarks from the other replicas", "file", checkpointFile)
		marks, err = map[checkpointKey]int64{}, nil
	}
	if err != nil {
		return err
	}
	if err := d.disownStrays(assigned, marks); err != nil {
		return err
	}
	recent, err := d.newcomers.read()
	if err != nil {
		return err
	}
	own := maps.Clone(marks)
	for _, key := range recent {
		own[key] = marks[key]
	}
	if d.tenancy, err = openTenancy(&d.cfg, d.aside, d.doubts); err != nil {
		return err
	}
	c, err := takeCensus(d.tenancy, img, assigned, own, d.log)
	if err != nil {
		return err
	}
	if err := c.deleteRecorded(); err != nil {
		return err
	}
	d.housekeeper.RemoveLeftovers()
	if err := d.openCommitter(c); err != nil {
		return err
	}
	d.marks = marks
	return c.setRestAside()
}

// keepStraysFile is in the data directory from KeepStrays until the next start has acted on it.
const keepStraysFile = "keep-strays"

// KeepStrays is like [Disown] for a broker that does not have its image yet. It takes effect when the broker
// opens its partitions, in this run or a later one.
func KeepStrays(dataDir string) error {
	return sdkdir.WriteFile(filepath.Join(dataDir, keepStraysFile), nil)
}

// disownStrays carries out KeepStrays: it drops the partitions that are not assigned from marks.
func (d *directory) disownStrays(assigned map[partitionKey]assignment, marks map[checkpointKey]int64) error {
	names, err := d.cfg.fs().ReadDir(d.cfg.DataDir)
	if err != nil {
		return fmt.Errorf("list data directory: %w", err)
	}
	if !slices.Contains(names, keepStraysFile) {
		return nil
	}
	had := len(marks)
	maps.DeleteFunc(marks, func(key checkpointKey, _ int64) bool {
		_, ok := assigned[partitionKey{topic: key.id, partition: key.partition}]
		return !ok
	})
	if len(marks) < had {
		d.log.Warn("keeping the directories of partitions that the metadata does not assign to this broker", "partitions", had-len(marks))
		if err := writeCheckpoint(d.cfg.fs(), d.cfg.DataDir, marks); err != nil {
			return err
		}
	}
	return d.cfg.fs().Remove(filepath.Join(d.cfg.DataDir, keepStraysFile))
}

// openCommitter opens the commit log, which brings the logs on disk up to date.
func (d *directory) openCommitter(c *census) (err error) {
	defer func() { err = errors.Join(err, c.closeCatchments()) }()
	dirs, err := c.replayTargets()
	if err != nil {
		return err
	}
	committer, err := openCommitLog(d.cfg, dirs, d.log, wal.WithCommitMetrics(d.registerer))
	d.committer.Store(committer)
	return err
}
