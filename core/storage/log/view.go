package log

import (
	"cmp"
	"errors"
	"slices"

	"github.com/quorate/quorate/core/storage/wal"
)

// view is an immutable, non-empty list of segments in offset order. Readers detect that files were
// removed or truncated by checking whether the view has been replaced.
type view struct{ segments []*segment }

func (v *view) active() *segment { return v.segments[len(v.segments)-1] }

// with returns a new view with s appended.
func (v *view) with(s *segment) *view {
	return &view{append(slices.Clip(v.segments), s)}
}

// covering returns the index of the segment that would contain offset.
func (v *view) covering(offset int64) int {
	i, found := slices.BinarySearchFunc(v.segments, offset, func(s *segment, o int64) int { return cmp.Compare(s.base, o) })
	if !found {
		i--
	}
	return max(i, 0)
}

func (v *view) has(s *segment) bool { return v.segments[v.covering(s.base)] == s }

// beginsAt reports whether a segment begins at offset.
func (v *view) beginsAt(offset int64) bool { return v.segments[v.covering(offset)].base == offset }

// dropDamagedIndexes empties the indexes that were found to be wrong.
func (v *view) dropDamagedIndexes() error {
	for _, s := range v.segments {
		if !s.indexDamaged.Load() {
			continue
		}
		if err := s.offsets.rewrite(); err != nil {
			return err
		}
		if err := s.times.rewrite(); err != nil {
			return err
		}
		if err := errors.Join(s.offsets.sync(), s.times.sync()); err != nil {
			return err
		}
	}
	return nil
}

// closeAll closes the files of segments.
func closeAll(segments []*segment) (err error) {
	for _, s := range segments {
		err = errors.Join(err, s.close())
	}
	return err
}

// boundOf returns the offset at which segment i ends.
func (p *published) boundOf(v *view, i int) int64 {
	if i < len(v.segments)-1 {
		return v.segments[i+1].base
	}
	end := p.end.Load()
	// If the segment has been sealed since v, end may lie beyond it.
	if now := p.view.Load(); now != v {
		return segmentEnd(now.segments, now.covering(v.segments[i].base), end)
	}
	return end
}

// raiseDurable moves the durable end forward.
func (p *published) raiseDurable(end int64) {
	for {
		d := p.durable.Load()
		if d >= end || p.durable.CompareAndSwap(d, end) {
			return
		}
	}
}

// point returns the recovery point at the current end, which is valid once the files are synced. The
// caller excludes appends.
func (p *published) point() wal.Point {
	s := p.view.Load().active()
	end := p.end.Load()
	return wal.Point{
		Segment: s.base, Position: s.size.Load(), Offset: end, Durable: end,
		OffsetEntries: int(s.offsets.synced.Load()), TimeEntries: int(s.times.synced.Load()),
	}
}

// segmentEnd returns the offset at which segments[i] ends, given that the last segment ends at end.
func segmentEnd(segments []*segment, i int, end int64) int64 {
	if i < len(segments)-1 {
		return segments[i+1].base
	}
	return end
}
