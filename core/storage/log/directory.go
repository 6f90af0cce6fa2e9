package log

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// directory is a partition's directory and the dependencies needed to use its files. Only dirty and
// unsynced change after Open.
type directory struct {
	path     string
	fsys     disk.FS
	files    *filecache.Cache // nil means no limit on open files
	log      *slog.Logger
	now      func() time.Time // for durations within this process, such as a producer's idle time
	clock    Clock            // for the ages of records
	watcher  Watcher          // may be nil
	space    Space            // may be nil
	maxBatch int              // a larger batch counts as damage

	dirty    atomic.Bool // a new file's name is not durable yet; set by the writer, cleared by the syncer
	unsynced unsyncedSnapshots
}

func (d *directory) file(name string) string { return filepath.Join(d.path, name) }

func (d *directory) offsetFile(offset int64, suffix string) string {
	return logfile.Name(d.path, offset, suffix)
}

// sync makes file creations, renames and removals durable.
func (d *directory) sync() error { return d.fsys.SyncDir(d.path) }

// segmentSuffixes lists a segment's files in the order in which a swap renames them. Most segments
// have no .txnindex.
var segmentSuffixes = [...]string{logfile.IndexSuffix, logfile.TimeIndexSuffix, logfile.TxnIndexSuffix, logfile.LogSuffix}

// location names the files of a segment. It never changes.
type location struct {
	dir     *directory
	base    int64 // the segment's first offset
	cleaned bool  // the files have the temporary names under which compaction writes them
}

// FS implements [filecache.Location].
func (l *location) FS() disk.FS { return l.dir.fsys }

// Path implements [filecache.Location].
func (l *location) Path(extension string) string {
	if l.cleaned {
		extension += logfile.CleanedSuffix
	}
	return l.dir.offsetFile(l.base, extension)
}

// newSegment returns a segment with empty indexes. Its files are opened on first use.
func (d *directory) newSegment(base int64) *segment {
	return segmentAt(location{dir: d, base: base})
}

// segmentAt is like newSegment, but for any location. Its allocation just fits a size class of Go's
// heap, so any new field raises the memory per partition by 64 bytes.
func segmentAt(where location) *segment {
	var p struct { // one allocation; see logParts
		segment        segment
		files          [3]filecache.File
		offsets, times index
		txns           txnIndex
	}
	at, cache := &p.segment.location, where.dir.files
	p.offsets.init(p.files[0].Init(cache, at, logfile.IndexSuffix, true), logfile.OffsetEntrySize, 0)
	p.times.init(p.files[1].Init(cache, at, logfile.TimeIndexSuffix, true), logfile.TimeEntrySize, 0)
	p.txns = txnIndex{location: at}
	p.segment = segment{
		location: where, file: p.files[2].Init(cache, at, logfile.LogSuffix, true),
		offsets: &p.offsets, times: &p.times, txns: &p.txns,
	}
	s := &p.segment
	s.maxTime.Store(record.NoTimestamp)
	s.arrival.Store(record.NoTimestamp)
	return s
}

// createSegment is like newSegment, but creates the .log file.
func (d *directory) createSegment(base int64) (*segment, error) {
	s := d.newSegment(base)
	if err := s.file.Create(); err != nil {
		return nil, fmt.Errorf("create segment: %w", err)
	}
	return s, nil
}

// removeSegment removes a segment's files. It renames the .log file first, so that recovery never
// finds a partly removed segment.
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

// removeSegments removes segments from last to first, so that a crash leaves no hole. Files that
// readers hold open stay readable.
func (d *directory) removeSegments(segments []*segment) error {
	for _, s := range slices.Backward(segments) {
		if err := d.removeSegment(s.base); err != nil {
			return err
		}
	}
	return nil
}

// unlink removes the files that pruner.removeBefore has renamed. Open removes any that a crash leaves.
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
