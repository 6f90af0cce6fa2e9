package log

import (
	"github.com/quorate/quorate/core/log/filecache"
	"github.com/quorate/quorate/core/wal"
)

const (
	// writeBackBytes is the unit in which a segment is written ahead of a checkpoint. A whole unit has left
	// the buffer that the file is filling, and no append dirties it again.
	writeBackBytes = 2 * filecache.MaxTail
	// unreadBytes is the least that is written at a time in a burst without readers. Smaller direct
	// writes cost more CPU.
	unreadBytes = 2 * writeBackBytes
)

// writeBack implements [wal.Hooks.WriteBack] for the active segment. Only the committer's write-back
// goroutine calls it.
func (p *published) writeBack(unread bool) (wal.Extent, error) {
	s := p.view.Load().active()
	from, to := s.writtenBack, s.wholeUnits()
	if unread && to-from < unreadBytes {
		return wal.Extent{}, nil
	}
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

// wholeUnits returns the segment's size, rounded down to a multiple of writeBackBytes.
func (s *segment) wholeUnits() int64 { return s.size.Load() &^ (writeBackBytes - 1) }
