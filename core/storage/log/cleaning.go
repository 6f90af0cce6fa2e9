package log

import (
	"context"
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/storage/log/compaction"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/protocol/record"
)

// A cleaning is one compaction in progress. It reads a fixed list of sealed segments and writes
// replacements next to them. It holds no lock and leaves it to the pruner to change the log.
type cleaning struct {
	dir    *directory
	reader *reader
	epochs *epochCache
	policy CleanPolicy

	// The state of the log when the compaction began.
	cfg         Config
	segments    []*segment      // the segments eligible for compaction
	limit       int64           // the offset at which they end
	clean       int64           // the offset at which the dirty part starts
	from        int64           // the offset from which keys are collected; see impasse
	truncations int             // see pruner.truncations
	producers   map[int64]int64 // see producer.State.LastOffsets
	noMarkers   bool            // the clean part is known to have no transaction markers

	erased    *erasures
	pass      *compaction.Pass
	lastDirty map[int64]int64                // last offsets in the dirty part, for producers with UnknownOffset
	aborted   map[int64][]AbortedTransaction // in the dirty part, by producer
	garbage   []int64                        // for each segment, the bytes of markers and placeholders that are expected to go
	floored   bool                           // the commit log no longer replays frames below limit
	spent     int                            // bytes not yet reported to Throttle

	skipped error // why the first segment was skipped, or nil
	needs   int64 // the size of the smallest replacement that did not fit
}

// collect surveys the markers and records as many keys of the dirty part as fit in memory.
func (c *cleaning) collect(ctx context.Context) error {
	c.pass = compaction.NewPass(compaction.Config{
		MapBytes: c.mapBytes(), Now: c.dir.clock.Now(), Reached: c.dir.clock.Reached(), DeleteRetention: c.policy.DeleteRetention,
		LastOfProducer:    c.lastOfProducer,
		Live:              func(id int64) bool { _, ok := c.producers[id]; return ok },
		ProducerExpiry:    c.cfg.ProducerExpiry,
		KeepMarkersBefore: c.policy.KeepMarkersBefore,
		KeepTombstones:    c.policy.KeepTombstones,
		Aborted:           c.isAborted,
		Erased:            c.erased.note,
		Limits:            record.DefaultDecompressLimits(),
	})
	if c.from > c.clean {
		c.pass.Skip()
	}
	if err := c.noteAborted(); err != nil {
		return err
	}
	c.lastDirty, c.garbage = map[int64]int64{}, make([]int64, len(c.segments))
	room := true
	for i, s := range c.segments {
		if segmentEnd(c.segments, i, c.limit) <= c.clean && c.noMarkers || !room {
			continue
		}
		err := c.batches(ctx, s, func(b record.Batch) (more bool, err error) {
			if b.LastOffset() >= max(c.clean, c.from) {
				if room, err = c.pass.Collect(b); !room {
					return false, err
				}
			}
			if b.LastOffset() >= c.clean && !b.IsControl() && c.producers[b.ProducerID()] == producer.UnknownOffset {
				c.lastDirty[b.ProducerID()] = b.LastOffset()
			}
			if g := c.pass.Survey(b, c.epochs.beginsWith(b)); g.Bytes > 0 {
				c.garbage[(&view{c.segments}).covering(g.Offset)] += int64(g.Bytes)
			}
			return true, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// mapBytes returns the memory to allocate for keys. There cannot be more keys than offsets.
func (c *cleaning) mapBytes() int {
	offsets := c.limit - max(c.clean, c.segments[0].base)
	return int(min(int64(c.policy.MapBytes), compaction.BytesFor(offsets)))
}

// lastOfProducer reports whether b may be a known producer's last batch below the high watermark.
func (c *cleaning) lastOfProducer(b record.Batch) bool {
	last, ok := c.producers[b.ProducerID()]
	if !ok || last != producer.UnknownOffset {
		return ok && last == b.LastOffset()
	}
	last, ok = c.lastDirty[b.ProducerID()]
	return !ok || b.LastOffset() >= last
}

// throttleBytes is how much is read or written between checks for throttling and cancellation.
const throttleBytes = 256 << 10

// spend counts bytes that were read or written. It returns an error if there is a
// reason to stop.
func (c *cleaning) spend(ctx context.Context, n int) error {
	if c.spent += n; c.spent < throttleBytes {
		return nil
	}
	n, c.spent = c.spent, 0
	if c.policy.Throttle != nil && ctx.Err() == nil {
		if err := c.policy.Throttle(ctx, n); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// batches calls f with the whole batches of s. Damage is a *CorruptError.
func (c *cleaning) batches(ctx context.Context, s *segment, f func(record.Batch) (more bool, err error)) error {
	w := c.reader.pub.walk(s, segmentEnd(c.segments, (&view{c.segments}).covering(s.base), c.limit))
	defer w.release()
	w.sc.HeadersOnly = false
	for !w.done() {
		st, err := w.next()
		if st.damage != nil {
			c.reader.report(s, *st.damage)
			err = st.damage.err()
		}
		if err != nil {
			return c.readError(s, err)
		}
		if err := c.spend(ctx, len(st.batch)); err != nil {
			return err
		}
		if more, err := f(st.batch); err != nil {
			return fmt.Errorf("%s at byte %d: %w", s.name(), st.at, err)
		} else if !more {
			break
		}
	}
	return nil
}

// readError classifies an error from reading s. Compaction holds no files open, so reads are expected
// to fail once s has left the log; that case is errAbandoned.
func (c *cleaning) readError(s *segment, err error) error {
	if err == nil {
		return nil
	}
	if c.reader.removed(s) {
		return errAbandoned
	}
	return s.corrupt(err)
}

// removed reports whether s has left the log, after waiting for any change in progress.
func (r *reader) removed(s *segment) bool {
	r.writer.awaitChange()
	return !slices.Contains(r.pub.view.Load().segments, s)
}
