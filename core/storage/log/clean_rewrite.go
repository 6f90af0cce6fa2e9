package log

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/quorate/quorate/protocol/record"
)

// A segmentGroup is a run of adjacent segments that are compacted into one.
type segmentGroup struct {
	segments []*segment
	end      int64 // the base offset of the next segment
}

// maxGroup limits the segments of a group, whose files are all open during the swap.
const maxGroup = 256

// groups splits the segments into groups that are each expected to fit into one segment. Expired markers
// do not count, or each segment that was full of them would leave its last batch behind. Segments after
// the last collected key are left alone.
func (c *cleaning) groups() (groups []segmentGroup) {
	var size int64
	limit := c.dir.segmentLimit(c.cfg)
	if c.dir.scarce() {
		limit = min(limit, maxShortGroup)
	}
	for i, s := range c.segments {
		if s.base >= c.pass.End() {
			break
		}
		end := segmentEnd(c.segments, i, c.limit)
		own := s.size.Load() - c.garbage[i]
		size += own
		if n := len(groups); n == 0 || size > limit || len(groups[n-1].segments) == maxGroup ||
			end-1-groups[n-1].segments[0].base > math.MaxInt32 {
			groups, size = append(groups, segmentGroup{}), own
		}
		g := &groups[len(groups)-1]
		g.segments, g.end = append(g.segments, s), end
	}
	return groups
}

// replacementFor compacts a group. It returns nil if compaction would not change the group. size is an upper estimate of the
// replacement's bytes.
func (c *cleaning) replacementFor(ctx context.Context, g segmentGroup) (_ *replacement, size int64, err error) {
	if err := c.pinOpenAt(g.segments[0].base); err != nil {
		return nil, 0, err
	}
	size, changed, err := c.measure(ctx, g)
	if err != nil || !changed {
		return nil, size, err
	}
	if size >= cleanChunk {
		if err := g.segments[0].checkRoom(withIndexes(size)); err != nil {
			return nil, size, err
		}
	}
	s, err := c.rewrite(ctx, g)
	if err == nil {
		return &replacement{old: g.segments, cleaned: s, end: g.end}, size, nil
	}
	if s != nil {
		err = errors.Join(err, s.close(), c.dir.removeCleaned(s.base))
	}
	return nil, size, err
}

// measure filters a group without writing anything. If the group is unchanged, it leaves the pass at the group's end. It stops
// at the first change if even a full copy fits on the disk, and then returns that size.
func (c *cleaning) measure(ctx context.Context, g segmentGroup) (size int64, changed bool, err error) {
	var whole int64
	for _, s := range g.segments {
		whole += s.size.Load()
	}
	fits, changed := c.dir.hasRoomFor(whole), len(g.segments) > 1
	trial := c.pass.Fork()
	var out []byte
	for _, old := range g.segments {
		if changed && fits {
			break
		}
		err = c.batches(ctx, old, func(b record.Batch) (bool, error) {
			out, err = trial.Filter(out[:0], b, c.keepsHeader(g, b))
			size, changed = size+int64(len(out)), changed || !bytes.Equal(out, b)
			return !changed || !fits, err
		})
		if err != nil {
			return 0, false, err
		}
	}
	if !changed {
		c.pass = trial
	} else if fits {
		size = whole
	}
	return size, changed, nil
}

// keepsHeader reports whether b must leave at least a placeholder in the replacement of g.
func (c *cleaning) keepsHeader(g segmentGroup, b record.Batch) bool {
	return b.LastOffset()+1 == g.end || c.epochs.beginsWith(b)
}

// rewrite writes the surviving records of a group to a new segment and syncs it.
func (c *cleaning) rewrite(ctx context.Context, g segmentGroup) (s *segment, err error) {
	first := g.segments[0]
	if err := c.dir.removeCleaned(first.base); err != nil {
		return nil, err
	}
	s = segmentAt(location{dir: c.dir, base: first.base, cleaned: true})
	if err := s.file.Create(); err != nil {
		return s, err
	}
	w := cleanWriter{c: c, s: s}
	var out []byte
	for _, old := range g.segments {
		var removed []int64 // offsets of abort markers
		err = c.batches(ctx, old, func(b record.Batch) (bool, error) {
			out, err = c.pass.Filter(out[:0], b, c.keepsHeader(g, b))
			if err != nil {
				return false, err
			}
			if len(out) == 0 && isAbort(b) {
				removed = append(removed, b.LastOffset())
			}
			return true, w.write(ctx, out)
		})
		if err == nil {
			err = c.copyAborted(old, s, removed)
		}
		if err != nil {
			return s, err
		}
	}
	if err := w.flush(); err != nil {
		return s, err
	}
	if err := s.flushIndexes(); err != nil {
		return s, err
	}
	if err := c.supersedeAborted(first, s); err != nil {
		return s, err
	}
	s.releaseExcess()
	s.sealedSynced, s.snapshotSynced = true, first.snapshotSynced
	s.inheritFirst(first)
	s.noteArrival(g.segments[len(g.segments)-1].arrival.Load())
	return s, s.sync()
}

// cleanChunk is how much of a new segment is written at once, in bytes.
const cleanChunk = 1 << 20

// cleanWriter buffers the batches of a new segment.
type cleanWriter struct {
	c   *cleaning
	s   *segment
	buf []byte
}

func (w *cleanWriter) write(ctx context.Context, b record.Batch) error {
	if len(b) == 0 {
		return nil
	}
	if len(b) > w.c.dir.maxBatch {
		return fmt.Errorf("the compacted batch is %d bytes, which exceeds the log's limit", len(b))
	}
	at := w.s.size.Load() + int64(len(w.buf))
	if err := w.s.note(b, at, w.c.cfg.IndexIntervalBytes); err != nil {
		return err
	}
	w.buf = append(w.buf, b...)
	if len(w.buf) < cleanChunk {
		return nil
	}
	if err := w.c.spend(ctx, len(w.buf)); err != nil {
		return err
	}
	if w.c.dir.scarce() {
		w.s.releaseExcess()
	}
	// A result of less than one chunk is always written: it frees space, as the internal topics must on a full disk.
	if err := w.s.checkRoom(int64(len(w.buf))); err != nil {
		return err
	}
	return w.flush()
}

func (w *cleanWriter) flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	at := w.s.size.Load()
	if _, err := w.s.file.WriteAt(w.buf, at); err != nil {
		return fmt.Errorf("write %s: %w", w.s.name(), err)
	}
	w.s.size.Store(at + int64(len(w.buf)))
	w.buf = w.buf[:0]
	return nil
}
