package aside

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/view/storage"
	"github.com/quorate/quorate/protocol/record"
)

// Freezer is an open partition log whose files can be linked. *log.Log implements it.
type Freezer interface {
	Log
	Freeze(from int64, f func([]log.FrozenSegment) error) error
}

// LinkRange is SaveRange for a disk without room for the copy. It makes hard links to whole segments, and returns those. They
// must not be truncated inside afterwards.
//
// cut is the offset at which the caller wants to truncate the log. If that is inside a segment, that one is copied if it fits.
func (s *Store) LinkRange(o Origin, l Freezer, from, end, cut int64, reason string) (linked []log.FrozenSegment, err error) {
	start := l.Start()
	from = max(from, start)
	err = l.Freeze(from, func(all []log.FrozenSegment) error {
		if len(all) == 0 {
			return nil
		}
		n := newNote(o, storage.Records, reason)
		n.Offsets = &storage.Range{Start: from, End: end}
		if first, err := l.Read(from, end, 1, true); err == nil && len(first) > 0 { // a truncation removes whole batches
			n.Offsets.Start = max(start, min(from, record.Batch(first).BaseOffset()))
		}
		_, err := s.create(o, n, func(dir string) (err error) {
			if linked, err = s.copyCut(dir, l, all, from, cut); err != nil {
				return err
			}
			for _, segment := range linked {
				if err := s.fs.Link(segment.Path, filepath.Join(dir, filepath.Base(segment.Path))); err != nil {
					return err
				}
			}
			return nil
		})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("link the segments: %w", err)
	}
	return linked, nil
}

// copyCut copies the segment that offset cut lies inside, from offset from on, if it is intact and fits. It returns the others.
func (s *Store) copyCut(dir string, l Log, all []log.FrozenSegment, from, cut int64) (rest []log.FrozenSegment, err error) {
	i := slices.IndexFunc(all, func(segment log.FrozenSegment) bool { return segment.Splits(cut) })
	if i < 0 {
		return all, nil
	}
	from, end := max(from, all[i].Base), all[i].End
	first, _, err := s.measure(l, from, end)
	switch {
	case disk.IsFull(err) || errors.Is(err, disk.ErrDamaged) || disk.IsUnreadable(err):
		return all, nil
	case err != nil:
		return nil, err
	}
	return slices.Concat(all[:i], all[i+1:]), s.copyRange(dir, l, first, from, end)
}
