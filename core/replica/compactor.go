package replica

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/quorate/quorate/core/log"
	"github.com/quorate/quorate/core/wal/disk"
)

// compactor is the part of a Partition that the cleaner works with.
type compactor struct {
	*localReplica

	cleaning    atomic.Bool // a cleaner thread has claimed the log
	uncleanable atomic.Bool // a compaction failed; stays set until the broker restarts
	hold        markerHold
}

// cleanPolicy allows compaction up to the high watermark.
func (c *compactor) cleanPolicy(s *settings) log.CleanPolicy {
	cleaner := c.m.cleaner.settings.Load()
	return log.CleanPolicy{
		UpTo:              c.highWatermark.Load(),
		MinDirtyRatio:     s.minDirtyRatio,
		MinLag:            s.minCompactionLag,
		MaxLag:            s.maxCompactionLag,
		DeleteRetention:   s.deleteRetention,
		KeepMarkersBefore: c.keepMarkersBefore(),
		MapBytes:          cleaner.bufferBytes / cleaner.threads,
		Throttle:          c.m.cleaner.throttle.wait,
	}
}

// keepMarkersBefore returns the offset before which a replica or a coordinator may still need markers.
func (c *compactor) keepMarkersBefore() int64 {
	l := c.leadership.Load()
	if l == nil {
		return allMarkers
	}
	mark := c.highWatermark.Load()
	return c.hold.keepBefore(absenceOf(l, c.m.images.Current()), c.log.LastStable(mark), mark, c.log.End())
}

// clean compacts the log and reports whether it changed.
func (c *compactor) clean(ctx context.Context) (progress bool) {
	l := c.leadership.Load()
	if l == nil {
		return false
	}
	stats, err := c.log.Clean(ctx, c.cleanPolicy(l.settings))
	ms := &c.m.metrics.cleaner
	ms.read.Add(float64(stats.BytesRead))
	ms.written.Add(float64(stats.BytesKept))
	ms.removed.Add(float64(stats.RecordsRead - stats.RecordsKept))
	if err != nil {
		if ctx.Err() == nil {
			c.cleanFailed(err)
		}
		return false
	}
	ms.runs.Inc()
	if stats.Segments > 0 {
		c.logger.Info("compacted log", "clean_offset", stats.Clean, "segments", stats.Segments, "keys", stats.Keys,
			"records_before", stats.RecordsRead, "records_after", stats.RecordsKept,
			"bytes_before", stats.BytesRead, "bytes_after", stats.BytesKept, "took", stats.Took)
	}
	return stats.Segments > 0
}

// cleanFailed handles a compaction error. A disk failure fails the partition, and a full disk is
// retried. After any other error the log keeps serving but is not compacted until the broker restarts.
func (c *compactor) cleanFailed(err error) {
	switch {
	case errors.Is(err, log.ErrClosed):
		return
	case errors.Is(err, log.ErrFailed):
		_ = c.logError("compact", err) // recorded as the partition's failure
		return
	}
	c.m.metrics.cleaner.failures.Inc()
	if disk.IsFull(err) {
		c.logger.Error("not enough space to compact the log; will retry", "error", err)
		return
	}
	if !c.uncleanable.Swap(true) {
		c.logger.Error("log cannot be compacted and is set aside until the broker restarts; it will keep growing", "error", err)
	}
}
