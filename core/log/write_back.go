package log

import (
	"github.com/quorate/quorate/core/log/filecache"
	"github.com/quorate/quorate/core/wal"
)

// writeBack implements [wal.Hooks.WriteBack] for the active segment. Only the committer's write-back
// goroutine calls it.
func (p *published) writeBack(unread bool) (wal.Extent, error) {
	s := p.view.Load().active()
	from, to := s.writtenBack, s.wholeUnits()
	direct, err := s.file.WriteBacklog(unread)
	if to = max(to, direct.Position+direct.Bytes); err != nil || to <= from {
		return wal.Extent{}, err
	}
	s.writtenBack = to
	e := wal.Extent{Position: from, Bytes: to - from, End: p.end.Load()}
	if direct == (filecache.Range{Position: e.Position, Bytes: e.Bytes}) {
		e.Uncached = true
		return e, nil
	}
	e.File = s.name()
	return e, s.file.StartWrite(e.Position, e.Bytes)
}

// wholeUnits returns the segment's size, rounded down to a multiple of filecache.MaxTail. A whole unit has
// left the buffer that the file is filling, and no append dirties it again.
func (s *segment) wholeUnits() int64 { return s.size.Load() &^ (filecache.MaxTail - 1) }
