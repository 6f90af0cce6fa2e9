package log

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/log/compaction"
	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/core/log/producer"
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
	truncations int             // see pruner.truncations
	producers   map[int64]int64 // see producer.State.LastOffsets

	pass      *compaction.Pass
	lastDirty map[int64]int64                // last offsets in the dirty part, for producers with UnknownOffset
	aborted   map[int64][]AbortedTransaction // in the dirty part, by producer
	floored   bool                           // the commit log no longer replays frames below limit
	spent     int                            // bytes not yet reported to Throttle
}

// collect records as many keys of the dirty part as fit in memory.
func (c *cleaning) collect(ctx context.Context) error {
	c.pass = compaction.NewPass(compaction.Config{
		MapBytes: c.mapBytes(), Now: c.dir.now(), DeleteRetention: c.policy.DeleteRetention,
		LastOfProducer: c.lastOfProducer,
		Aborted:        c.isAborted,
		Limits:         record.DefaultDecompressLimits(),
	})
	if err := c.noteAborted(); err != nil {
		return err
	}
	c.lastDirty = map[int64]int64{}
	room := true
	for i, s := range c.segments {
		if segmentEnd(c.segments, i, c.limit) <= c.clean || !room {
			continue
		}
		err := c.batches(ctx, s, func(b record.Batch) (more bool, err error) {
			if b.LastOffset() < c.clean {
				return true, nil
			}
			if room, err = c.pass.Collect(b); room && c.producers[b.ProducerID()] == producer.UnknownOffset {
				c.lastDirty[b.ProducerID()] = b.LastOffset()
			}
			return room, err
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

// noteAborted loads the aborted transactions of the dirty part. No transaction there is open, because
// the dirty part ends before the last stable offset.
func (c *cleaning) noteAborted() error {
	all, err := c.reader.abortedTransactions(max(c.clean, c.segments[0].base), c.limit)
	if err != nil {
		return err
	}
	c.aborted = map[int64][]AbortedTransaction{}
	for _, a := range all {
		c.aborted[a.ProducerID] = append(c.aborted[a.ProducerID], a)
	}
	return nil
}

// isAborted reports whether a transactional batch of the dirty part belongs to a transaction
// that was aborted.
func (c *cleaning) isAborted(b record.Batch) bool {
	return slices.ContainsFunc(c.aborted[b.ProducerID()], func(a AbortedTransaction) bool {
		return a.First <= b.BaseOffset() && b.BaseOffset() < a.Last
	})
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

// batches calls f with the whole batches of s, with their CRCs verified.
func (c *cleaning) batches(ctx context.Context, s *segment, f func(record.Batch) (more bool, err error)) error {
	sc := &logfile.Scanner{File: s.file, Limit: s.size.Load(), MaxBatch: c.dir.maxBatch, Verify: true}
	for {
		b, at, err := sc.Next()
		if err != nil || b == nil {
			return c.readError(s, err)
		}
		if err := c.spend(ctx, len(b)); err != nil {
			return err
		}
		more, err := f(b)
		if d, ok := errors.AsType[*logfile.Damage](err); ok {
			return s.corrupt(&logfile.Damage{Pos: at, Reason: d.Reason})
		}
		if err != nil {
			return fmt.Errorf("%s at byte %d: %w", s.name(), at, err)
		}
		if !more {
			return nil
		}
	}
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
