package log

import (
	"github.com/quorate/quorate/core/log/filecache"
	"github.com/quorate/quorate/core/log/pagecache"
)

// cached implements [pagecache.Log], so that Log does not export WriteBack.
type cached struct{ *Log }

func (c cached) WriteBack() (pagecache.Extent, error) {
	s := c.pub.view.Load().active()
	from, to := s.writtenBack, s.wholeUnits()
	if to <= from {
		return pagecache.Extent{}, nil
	}
	s.writtenBack = to
	return pagecache.Extent{File: s.name(), Position: from, Bytes: to - from, End: c.pub.end.Load()}, s.file.StartWrite(from, to-from)
}

// wholeUnits returns the segment's size, rounded down to a multiple of filecache.MaxTail. A whole unit has
// left the buffer that the file is filling, and no append dirties it again.
func (s *segment) wholeUnits() int64 { return s.size.Load() &^ (filecache.MaxTail - 1) }
