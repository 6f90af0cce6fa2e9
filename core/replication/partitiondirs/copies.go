package partitiondirs

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/core/cluster/corruptioncheck"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
)

// Copy is a partition's log in the data directory of a stopped broker.
type Copy struct {
	Dir       string // name in the data directory
	Topic     string
	Partition int32
	TopicID   metadata.UUID
	Own       bool // the broker had this replica in its last run
	Aside     bool // the directory was set aside
	Suspect   bool // it ends with records of a stopped loglet; see logchecksum.Suspect
	Disputed  bool // see LossRisks.Disputed; set only by [Histories]
	// Whole reports that the broker has recorded no loss of its records; set only by [Histories].
	Whole bool
	// Shortened reports that the broker will find records missing when it starts, and so will not trust the copy to lead; set only
	// by [Histories].
	Shortened bool
	Committed int64 // the checkpointed high watermark; 0 unless Own
	Bytes     int64
	log.Extent
	Epochs []log.EpochMark `json:",omitempty"` // set only by [Histories]
}

// Deletion says that a copy still has records that other replicas have deleted.
type Deletion struct {
	Copy
	Before int64
	// Doubtful reports that they may have had other records at those offsets.
	Doubtful bool
}

// Name returns the partition's name, which is also that of its directory while it is in use.
func (c Copy) Name() string { return fmt.Sprintf("%s-%d", c.Topic, c.Partition) }

// Copies returns the partitions' logs in a stopped broker's data directory, without changing anything.
// It omits the operator's copies of partitions that the broker or one of the images knows under another
// name, and what is neither the broker's own nor readable.
func Copies(fsys disk.FS, dataDir string, images ...*metadata.Image) ([]Copy, error) {
	entries, err := listPartitions(fsys, dataDir)
	if err != nil {
		return nil, err
	}
	marks, err := ReadCheckpoint(fsys, dataDir)
	if err != nil {
		return nil, err
	}
	findings, err := corruptioncheck.File{FS: fsys, DataDir: dataDir}.Load()
	if err != nil {
		return nil, err
	}
	names := map[metadata.UUID]string{}
	had := map[Key]bool{} // by name alone
	for key := range marks {
		names[key.TopicID] = key.Topic
		had[Key{Topic: key.Topic, Partition: key.Partition}] = true
	}
	for _, img := range images {
		for t := range img.Topics() {
			names[t.ID] = t.Name
		}
	}
	var copies []Copy
	for _, e := range entries {
		if e.err != nil && !e.aside && had[Key{Topic: e.topic, Partition: e.partition}] {
			return nil, fmt.Errorf("read the topic id of %s: %w; to continue without this replica, move it out of the data directory", e.dir, e.err)
		}
		if name, known := names[e.id]; e.err != nil || known && name != e.topic {
			continue
		}
		c := Copy{Dir: filepath.Base(e.dir), Topic: e.topic, Partition: e.partition, TopicID: e.id, Aside: e.aside}
		if !e.aside {
			c.Committed, c.Own = marks[e.key()]
		}
		if c.Extent, err = log.ReadExtent(fsys, e.dir); err == nil {
			c.Bytes, err = sizeOf(fsys, e.dir)
		}
		if s, ok := findings.Current().Suspect(e.id, e.partition); ok {
			c.Suspect = c.LastEpoch <= s.Epoch
		}
		if err == nil {
			copies = append(copies, c)
		} else if c.Own {
			return nil, fmt.Errorf("read partition %s: %w; to continue without this replica, move %s out of the data directory", c.Name(), err, e.dir)
		}
	}
	return copies, nil
}

// ReplayCommitLog writes the records that only a stopped broker's commit log has into the partitions
// that [Copies] finds, as a start would for those that are assigned.
//
// It then forgets how far the cleanly closed logs reached. They do not depend on that, and the operator
// may have replaced one with an older copy from a backup.
func ReplayCommitLog(cfg Config, logger *slog.Logger, images ...*metadata.Image) error {
	for _, skipClean := range []bool{false, true} {
		copies, err := Copies(cfg.FS, cfg.DataDir, images...)
		if err != nil || len(copies) == 0 {
			return err
		}
		dirs := map[wal.Owner]string{}
		for _, c := range copies {
			if !c.Aside && (!skipClean || !c.Clean) {
				dirs[wal.Owner{TopicID: c.TopicID, Partition: c.Partition}] = filepath.Join(cfg.DataDir, c.Dir)
			}
		}
		committer, err := openCommitLog(cfg, dirs, logger)
		if err != nil {
			return err
		}
		if err := committer.Close(); err != nil {
			return fmt.Errorf("close the commit log: %w", err)
		}
	}
	return nil
}

// SyncCopies makes the records of the copies durable that a killed broker has left in the page cache. Those of a loglet are
// in no commit log, and the backend's log may never be read again.
func SyncCopies(fsys disk.FS, dataDir string, copies []Copy) error {
	for _, c := range copies {
		if c.Clean || c.Aside {
			continue
		}
		if err := syncSegments(fsys, filepath.Join(dataDir, c.Dir)); err != nil {
			return fmt.Errorf("sync partition %s: %w", c.Name(), err)
		}
	}
	return nil
}

func syncSegments(fsys disk.FS, dir string) error {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		if _, isSegment := logfile.ParseName(name, logfile.LogSuffix); !isSegment {
			continue
		}
		f, err := fsys.OpenFile(filepath.Join(dir, name), os.O_RDONLY)
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	return fsys.SyncDir(dir)
}

// Disown makes a stopped broker forget that it had the partitions that img does not assign to it. No
// later start removes their directories.
func Disown(fsys disk.FS, dataDir string, broker int32, img *metadata.Image) error {
	marks, err := ReadCheckpoint(fsys, dataDir)
	if err != nil {
		return err
	}
	before := len(marks)
	maps.DeleteFunc(marks, func(key Key, _ int64) bool {
		return whyStray(img, broker, key.TopicID, key.Topic, key.Partition) != ""
	})
	if len(marks) == before {
		return nil
	}
	return writeCheckpoint(fsys, dataDir, marks)
}
