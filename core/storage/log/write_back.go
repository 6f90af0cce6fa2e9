package log

import (
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/writeback"
)

// cached implements [writeback.Log], so that Log does not export WriteBack.
type cached struct{ *Log }

func (c cached) WriteBack(route filecache.Route) (writeback.Extent, error) {
	s := c.pub.view.Load().active()
	from, to := s.writtenBack, s.wholeUnits()
	direct, err := s.file.WriteBack(route) // appends that writer.store writes immediately ignore the route
	if err != nil || to <= from {
		return writeback.Extent{}, err
	}
	s.writtenBack = to
	e := writeback.Extent{Position: from, Bytes: to - from, End: c.pub.end.Load(), Uncached: direct}
	if direct {
		return e, nil
	}
	e.File = s.name()
	return e, s.file.StartWrite(e.Position, e.Bytes)
}

// wholeUnits returns the segment's size, rounded down to a multiple of filecache.MaxTail. A whole unit has
// left the buffer that the file is filling, and no append dirties it again.
func (s *segment) wholeUnits() int64 { return s.size.Load() &^ (filecache.MaxTail - 1) }
