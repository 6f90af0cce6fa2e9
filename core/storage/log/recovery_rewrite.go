package log

import (
	"os"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
)

// provenEnd returns the place up to which all files are known to be durable. Only state that was
// written after a successful sync counts as proof.
func (r *recovery) provenEnd() wal.Place {
	proven := wal.Place{Segment: r.syncer.checkpoint.RecoveryPoint}
	if p := (wal.Place{Segment: r.point.Segment, Position: r.point.Position}); proven.Before(p) {
		return p
	}
	return proven
}

// rewrite writes everything after proven again. After a failed sync in the previous process, the page
// cache may hold data that is marked clean but never reached the disk. This must precede any read,
// because the kernel may evict such pages at any time.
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
		if err := durablefs.Rewrite(s.file, from, size); err != nil {
			return err
		}
		rewritten += max(0, size-from)
	}
	r.dir.log.Debug("rewrote data that was not known to be durable", "dir", r.dir.path, "bytes", rewritten)
	return nil
}

func rewriteSnapshot(fsys disk.FS, name string) error {
	f, err := fsys.OpenFile(name, os.O_RDWR)
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil {
		err = durablefs.Rewrite(f, 0, size)
	}
	if err == nil {
		err = f.Sync()
	}
	return joinClose(err, f)
}
