package log

import (
	"fmt"
	"math"
	"syscall"
)

// Space tells a log how its disk is doing. No method blocks.
type Space interface {
	// Scarce reports whether a few segments of the usual size could fill the disk.
	Scarce() bool
	// ShortestSegment returns the size below which no segment is rolled for that reason.
	ShortestSegment() int64
	// Reserved returns the bytes that rewrites must leave free.
	Reserved() int64
	// Borrowable returns the size of a segment that can still be rewritten once the disk counts as full.
	Borrowable() int64
}

// WithSpace makes the log keep its segments short while space is scarce, and its rewrites leave the reserved space.
func WithSpace(s Space) Option { return func(o *options) { o.space = s } }

// Only whole segments are deleted or compacted. While space is scarce, a segment therefore ends at an eighth of its log, so
// that deleting some of the records frees most of their bytes. The number of segments grows with the logarithm of the size.
const (
	shortSegmentShare = 8
	// maxShortGroup bounds the segments that a compaction then merges, and so the space that it borrows.
	maxShortGroup = 8 << 20
)

func (d *directory) scarce() bool { return d.space != nil && d.space.Scarce() }

// segmentLimit returns the size at which a segment ends at the latest.
func (d *directory) segmentLimit(cfg Config) int64 {
	if !cfg.Compacted || d.space == nil {
		return cfg.SegmentBytes
	}
	return min(cfg.SegmentBytes, d.space.Borrowable())
}

// endsEarly reports whether an active segment of this size is rolled because space is scarce.
func (w *writer) endsEarly(size int64) bool {
	if !w.dir.scarce() || size < w.dir.space.ShortestSegment() {
		return false
	}
	left := size * shortSegmentShare
	for _, s := range w.pub.view.Load().segments {
		if left -= s.size.Load(); left < 0 {
			return false
		}
	}
	return true
}

// room returns the bytes that a rewrite may take. It is negative if the reserved space is in use.
func (d *directory) room() int64 {
	free, err := d.fsys.Free(d.path)
	switch {
	case err != nil:
		return math.MaxInt64 // if the disk is broken, the next write reports that
	case d.space == nil:
		return free
	}
	return free - d.space.Reserved()
}

// withIndexes estimates the space that a segment of this size takes.
func withIndexes(size int64) int64 { return size + size/64 }

func (d *directory) hasRoomFor(segmentBytes int64) bool { return d.room() >= withIndexes(segmentBytes) }

// checkRoom keeps a rewrite from filling the disk, which would fail the next append, and with it the node.
func (s *segment) checkRoom(need int64) error {
	if room := s.dir.room(); room < need {
		return fmt.Errorf("rewriting %s needs %d more bytes of free space: %w", s.name(), need-room, syscall.ENOSPC)
	}
	return nil
}

// ReleaseExcess frees the space that the file system has allocated beyond the end of the log. A roll does that for the
// segment that it seals.
func (l *Log) ReleaseExcess() {
	l.writer.mu.Lock()
	defer l.writer.mu.Unlock()
	if s := l.pub.view.Load().active(); l.health.err() == nil && s.size.Load() > 0 {
		s.releaseExcess()
	}
}

// releaseExcess must not run beside an append to s. It changes no record, so a failure only wastes space.
func (s *segment) releaseExcess() {
	if err := s.file.ReleaseExcess(); err != nil {
		s.dir.log.Warn("cannot free the space beyond the end of a segment", "file", s.name(), "error", err)
	}
}
