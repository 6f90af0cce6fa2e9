package log

import (
	"errors"
	"os"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// Extent describes how far a log that is not open reaches.
type Extent struct {
	Start, End int64
	LastEpoch  int32 // leader epoch of the last record, or -1
	MaxEpoch   int32 // highest leader epoch that the log has seen, or -1
	Clean      bool  // the log was closed, and has not changed since
}

// ReadExtent returns the extent that the log in dir would have after Open, without changing it. A log
// that was not closed ends at its first invalid batch. Records that only the commit log has are not
// counted.
func ReadExtent(fsys disk.FS, dir string) (Extent, error) {
	checkpoint, err := logfile.ReadCheckpoint(fsys, dir)
	if err != nil {
		return Extent{}, err
	}
	epochs, err := logfile.ReadEpochs(fsys, dir)
	if err != nil {
		return Extent{}, err
	}
	e := Extent{Start: checkpoint.Start, End: checkpoint.Start, LastEpoch: -1, MaxEpoch: -1}
	if err := e.findEnd(fsys, dir, checkpoint); err != nil {
		return Extent{}, err
	}
	scanned := e.LastEpoch >= 0
	for _, epoch := range epochs {
		if e.MaxEpoch = epoch.Epoch; !scanned && epoch.Start < e.End {
			e.LastEpoch = epoch.Epoch
		}
	}
	e.MaxEpoch = max(e.MaxEpoch, e.LastEpoch)
	return e, nil
}

// findEnd trusts the clean marker if it matches, and otherwise reads from the recovery point on.
func (e *Extent) findEnd(fsys disk.FS, dir string, checkpoint logfile.Checkpoint) error {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	var bases []int64
	for _, name := range names { // sorted
		if base, ok := logfile.ParseName(name, logfile.LogSuffix); ok {
			if base <= checkpoint.RecoveryPoint {
				bases = bases[:0]
			}
			bases = append(bases, base)
		}
	}
	if len(bases) == 0 {
		return nil
	}
	if m, ok := logfile.ReadCleanMarker(fsys, dir); ok && m.ActiveBase == bases[len(bases)-1] {
		err := withSegment(fsys, dir, m.ActiveBase, func(_ disk.File, size int64) error {
			e.Clean = size == m.ActiveSize
			return nil
		})
		if err != nil || e.Clean {
			e.End = m.End
			return err
		}
	}
	e.End = bases[0]
	for _, base := range bases {
		if base != e.End {
			break
		}
		err := withSegment(fsys, dir, base, func(f disk.File, size int64) error { return e.scan(f, size, checkpoint.Gaps) })
		if _, torn := errors.AsType[*logfile.Damage](err); torn {
			break
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (e *Extent) scan(f disk.File, size int64, gaps bool) error {
	s := logfile.BorrowVerifier(f, 0, size, logfile.DefaultMaxBatch)
	defer s.Release()
	for {
		b, at, err := s.Next()
		if err != nil || b == nil {
			return err
		}
		if b.BaseOffset() < e.End || b.BaseOffset() > e.End && !gaps {
			return &logfile.Damage{Pos: at, Reason: "the batch does not continue the log"}
		}
		e.End, e.LastEpoch = b.LastOffset()+1, b.LeaderEpoch()
	}
}

func withSegment(fsys disk.FS, dir string, base int64, read func(f disk.File, size int64) error) error {
	f, err := fsys.OpenFile(logfile.Name(dir, base, logfile.LogSuffix), os.O_RDONLY)
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil {
		err = read(f, size)
	}
	return errors.Join(err, f.Close())
}
