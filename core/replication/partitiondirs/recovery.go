package partitiondirs

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/wal"
)

// recoverLastRun reads what the last run has left, and compares it with the first image.
func (d *Dir) recoverLastRun(img *metadata.Image, assigned map[PartitionID]Assignment) error {
	if err := d.cfg.FS.MkdirAll(d.cfg.DataDir); err != nil {
		return fmt.Errorf("create data directory: %w", err)
	}
	marks, err := ReadCheckpoint(d.cfg.FS, d.cfg.DataDir)
	damaged := errors.Is(err, disk.ErrDamaged) || disk.IsUnreadable(err)
	if damaged && !errors.Is(err, errCheckpointVersion) {
		d.log.Warn("file is damaged; learning the high watermarks from the other replicas", "file", checkpointFile)
		marks, err = HighWatermarks{}, nil
	}
	if err != nil {
		return err
	}
	if err := d.disownStrays(assigned, marks); err != nil {
		return err
	}
	recent, err := d.newPartitions.read()
	if err != nil {
		return err
	}
	own := maps.Clone(marks)
	for _, key := range recent {
		own[key] = marks[key]
	}
	if d.dirs, err = openPartitionDirs(&d.cfg, d.aside, d.risks, d.log); err != nil {
		return err
	}
	onStore := d.cfg.MetadataOnStore != nil && d.cfg.MetadataOnStore() // it may have gone back while this node was down
	doubts := func(id PartitionID) bool { return onStore || d.risks.Disputed(id) }
	scan, err := newStartupScan(d.dirs, img, assigned, own, doubts)
	if err != nil {
		return err
	}
	if err := scan.deleteRecorded(); err != nil {
		return err
	}
	d.remover.RemoveLeftovers()
	if err := d.openCommitter(scan); err != nil {
		return err
	}
	d.marks = marks
	return scan.setRestAside()
}

// keepStraysFile is in the data directory from KeepStrays until the next start has acted on it.
const keepStraysFile = "keep-strays"

// KeepStrays is like [Disown] for a broker that does not have its image yet. It takes effect when the broker
// opens its partitions, in this run or a later one.
func KeepStrays(dataDir string) error {
	return durablefs.WriteFile(filepath.Join(dataDir, keepStraysFile), nil)
}

// disownStrays carries out KeepStrays: it drops the partitions that are not assigned from marks.
func (d *Dir) disownStrays(assigned map[PartitionID]Assignment, marks HighWatermarks) error {
	names, err := d.cfg.FS.ReadDir(d.cfg.DataDir)
	if err != nil {
		return fmt.Errorf("list data directory: %w", err)
	}
	if !slices.Contains(names, keepStraysFile) {
		return nil
	}
	had := len(marks)
	maps.DeleteFunc(marks, func(key Key, _ int64) bool {
		_, ok := assigned[key.id()]
		return !ok
	})
	if len(marks) < had {
		d.log.Warn("keeping the directories of partitions that the metadata does not assign to this broker", "partitions", had-len(marks))
		if err := writeCheckpoint(d.cfg.FS, d.cfg.DataDir, marks); err != nil {
			return err
		}
	}
	return d.cfg.FS.Remove(filepath.Join(d.cfg.DataDir, keepStraysFile))
}

// openCommitter opens the commit log, which brings the logs on disk up to date.
func (d *Dir) openCommitter(scan *startupScan) (err error) {
	defer func() { err = errors.Join(err, scan.closeCatchments()) }()
	dirs, err := scan.replayTargets()
	if err != nil {
		return err
	}
	committer, err := openCommitLog(d.cfg, dirs, d.log, wal.WithCommitMetrics(d.registerer))
	d.committer.Store(committer)
	return err
}
