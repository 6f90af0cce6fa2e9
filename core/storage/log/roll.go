package log

import (
	"math"
	"time"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// roll seals the active segment and starts a new one. It leaves syncing to the syncer.
func (w *writer) roll() error {
	base := w.pub.end.Load()
	old := w.pub.view.Load()
	if err := old.active().file.Flush(); err != nil {
		return err
	}
	if err := old.active().flushIndexes(); err != nil {
		return err
	}
	old.active().releaseExcess()
	if err := w.snapshots.take(w.producers, base, false); err != nil {
		return err
	}
	s, err := w.dir.createSegment(base)
	if err != nil {
		return err
	}
	w.dir.dirty.Store(true) // before the syncer can see s
	w.pub.view.Store(old.with(s))
	w.dir.log.Debug("rolled segment", "dir", w.dir.path, "base_offset", base)
	return nil
}

// full reports whether the first of batches needs a new segment once pending more bytes are in s.
func (w *writer) full(s *segment, pending int, batches []byte) bool {
	size := s.size.Load() + int64(pending)
	if size == 0 {
		return false
	}
	b := record.Batch(batches)
	return size+int64(b.Size()) > w.dir.segmentLimit(w.cfg) || w.endsEarly(size) ||
		b.LastOffset()-s.base > math.MaxInt32 ||
		s.offsets.count() >= max(1, w.cfg.SegmentIndexBytes/logfile.OffsetEntrySize) ||
		w.cfg.SegmentAge > 0 && exceeds(w.ageAt(s, b), w.ageLimit(s))
}

// ageAt returns the age of s in milliseconds when b arrives. Age is based on the timestamps of the
// records, so that imported history is split as if it had been written when it happened, and
// expires on time. If the first batch has no timestamp, the clock decides.
func (w *writer) ageAt(s *segment, b record.Batch) int64 {
	if s.firstTime >= 0 {
		return b.MaxTimestamp() - s.firstTime
	}
	return w.dir.now().Sub(s.firstSeen).Milliseconds()
}

// exceeds reports whether an age in milliseconds is above limit. The maximum Duration means no limit,
// because larger settings are clamped to it.
func exceeds(age int64, limit time.Duration) bool {
	return limit < math.MaxInt64 && age > limit.Milliseconds()
}

// ageLimit returns the configured age minus the jitter of s, which is constant per segment.
func (w *writer) ageLimit(s *segment) time.Duration {
	most := min(w.cfg.SegmentJitter, w.cfg.SegmentAge-1)
	if most <= 0 || w.cfg.SegmentAge == math.MaxInt64 {
		return w.cfg.SegmentAge
	}
	return w.cfg.SegmentAge - time.Duration((w.seed^uint64(s.base))*0x9e3779b97f4a7c15>>1%uint64(most+1))
}
