package log

import (
	"os"

	"github.com/quorate/quorate/consensus/sdk/datadir"
	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/core/wal"
	"github.com/quorate/quorate/core/wal/disk"
)

// provenEnd is the place up to which all files of the log are known to be on stable storage:
// what was written down after a sync had succeeded says so, and nothing else does.
func (r *recovery) provenEnd() wal.Place {
	proven := wal.Place{Segment: r.syncer.checkpoint.RecoveryPoint}
	if p := (wal.Place{Segment: r.point.Segment, Position: r.point.Position}); proven.Before(p) {
		return p
	}
	return proven
}

// rewrite writes again what lies behind proven. The process before this one may have ended
// because the disk could not write it: then it can still be read, and a sync takes it for
// written. That comes before anything is read, lest the kernel forgets what was read.
func (r *recovery) rewrite(segments []*segment, proven wal.Place) error {
	for _, offset := range r.writer.snapshots.offsets {
		if offset <= proven.Segment {
			continue
		}
		if err := rewriteSnapshot(r.dir.fsys, r.dir.offsetFile(offset, logfile.SnapshotSuffix)); err != nil {
			return err
		}
	}
	if proven.Before(r.replayed) {
		proven = r.replayed
	}
	var rewritten int64
	for _, s := range segments {
		from := int64(0)
		switch {
		case s.base < proven.Segment:
			continue
		case s.base == proven.Segment:
			from = proven.Position
		}
		size := s.size.Load()
		if err := datadir.Rewrite(s.file, from, size); err != nil {
			return err
		}
		rewritten += max(0, size-from)
	}
	r.dir.log.Debug("rewrote what was not known to be durable", "dir", r.dir.path, "bytes", rewritten)
	return nil
}

func rewriteSnapshot(fsys disk.FS, name string) error {
	f, err := fsys.OpenFile(name, os.O_RDWR)
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil {
		err = datadir.Rewrite(f, 0, size)
	}
	if err == nil {
		err = f.Sync()
	}
	return joinClose(err, f)
}
