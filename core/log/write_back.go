package log

import (
	"github.com/quorate/quorate/core/log/filecache"
	"github.com/quorate/quorate/core/wal"
)

// writeBack implements [wal.Hooks.WriteBack] for the active segment. Only the committer's write-back
// goroutine calls it.
func (p *published) writeBack() (wal.Extent, error) {
	s := p.view.Load().active()
	from, to := s.writtenBack, s.wholeUnits()
	if to <= from {
		return wal.Extent{}, nil
	}
	s.writtenBack = to
	return wal.Extent{File: s.name(), Position: from, Bytes: to - from, End: p.end.Load()}, s.file.StartWrite(from, to-from)
}

// wholeUnits returns the segment's size, rounded down to a multiple of filecache.MaxTail. A whole unit has
// left the buffer that the file is filling, and no append dirties it again.
func (s *segment) wholeUnits() int64 { return s.size.Load() &^ (filecache.MaxTail - 1) }
