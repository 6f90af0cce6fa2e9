package log

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/log/filecache"
	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/protocol/record"
)

// directory is a partition's directory and the environment in which its files are used. Only dirty
// changes after Open.
type directory struct {
	path     string
	fsys     disk.FS
	files    *filecache.Cache // nil means no limit on open files
	log      *slog.Logger
	now      func() time.Time
	maxBatch int // a larger batch counts as damage

	dirty atomic.Bool // a new file's name is not durable yet; set by the writer, cleared by the syncer
}

func (d *directory) file(name string) string { return filepath.Join(d.path, name) }

func (d *directory) offsetFile(offset int64, suffix string) string {
	return logfile.Name(d.path, offset, suffix)
}

// sync makes file creations, renames and removals durable.
func (d *directory) sync() error { return d.fsys.SyncDir(d.path) }

// cleanedFiles are the files of a compacted segment in the order in which they are
// renamed. Most have no .txnindex; one that has none replaces none.
var segmentSuffixes = [...]string{logfile.IndexSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix, logfile.LogSuffix}

// newSegment returns a segment without entries in its indexes. Files are opened when
// they are used; files may be nil.
func (d *directory) newSegment(base int64) *segment {
	return d.newSegmentAs(base, "")
}

// newSegmentAs is newSegment with a suffix behind the names of the files.
func (d *directory) newSegmentAs(base int64, suffix string) *segment {
	name := d.offsetFile(base, logfile.LogSuffix) + suffix
	s := &segment{
		dir: d, base: base, name: name, file: d.files.Lazy(d.fsys, name),
		offsets: newIndex(d.files.LazyCreate(d.fsys, d.offsetFile(base, logfile.IndexSuffix)+suffix), logfile.OffsetEntrySize, 0),
		times:   newIndex(d.files.LazyCreate(d.fsys, d.offsetFile(base, logfile.TimeIndexSuffix)+suffix), logfile.TimeEntrySize, 0),
		txns:    newTxnIndex(d.fsys, d.files, name),
	}
	s.maxTime.Store(record.NoTimestamp)
	s.arrival.Store(record.NoTimestamp)
	return s
}

// createSegment is newSegment with a new .log file.
func (d *directory) createSegment(base int64) (*segment, error) {
	s := d.newSegment(base)
	if err := s.file.Create(); err != nil {
		return nil, fmt.Errorf("create segment: %w", err)
	}
	return s, nil
}

// removeSegmentFiles removes a segment: first its .log under another name, so
// that half of it is never taken for the whole.
func (d *directory) removeSegment(base int64) error {
	name := d.offsetFile(base, logfile.LogSuffix)
	if err := d.fsys.Rename(name, name+logfile.DeletedSuffix); err != nil && !isNotExist(err) {
		return err
	}
	return errors.Join(
		disk.RemoveIfThere(d.fsys, name+logfile.DeletedSuffix),
		disk.RemoveIfThere(d.fsys, d.offsetFile(base, logfile.IndexSuffix)),
		disk.RemoveIfThere(d.fsys, d.offsetFile(base, logfile.TimeIndexSuffix)),
		disk.RemoveIfThere(d.fsys, d.offsetFile(base, logfile.TxnIndexSuffix)),
	)
}

// removeFiles removes segments from the last to the first, so that a crash on the
// way leaves no hole. Readers who have them still can read them.
func (d *directory) removeSegments(segments []*segment) error {
	for _, s := range slices.Backward(segments) {
		if err := d.removeSegment(s.base); err != nil {
			return err
		}
	}
	return nil
}

// unlink removes the files that removeBefore has renamed. The caller holds no lock: it may
// take long to free gigabytes, and a checkpoint of the commit log, for which all appends
// may wait, wants roundMu. What a crash leaves is removed by Open.
func (d *directory) unlink(gone []*segment) error {
	for _, s := range gone {
		for _, suffix := range segmentSuffixes {
			if err := disk.RemoveIfThere(d.fsys, d.offsetFile(s.base, suffix)+logfile.DeletedSuffix); err != nil {
				return err
			}
		}
	}
	return nil
}

// syncSnapshot makes the content of the snapshot at offset durable, if there is one.
func (d *directory) syncSnapshot(offset int64) (err error) {
	f, err := d.fsys.OpenFile(d.offsetFile(offset, logfile.SnapshotSuffix), os.O_RDWR)
	if isNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return joinClose(f.Sync(), f)
}
