package log

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
)

// Truncate durably removes the batch that contains offset to and everything after it, including leader
// epochs and producer state. End may therefore fall below to, and Start moves back to End if it was
// inside that batch. An offset at or after End only removes epochs. An offset before Start is
// ErrOffsetOutOfRange.
func (l *Log) Truncate(to int64) error {
	return l.exclusively(func(m maintainer) error {
		if err := l.health.err(); err != nil {
			return err
		}
		if to < l.pub.start.Load() {
			return fmt.Errorf("%w: cannot truncate to %d: the log starts at %d", ErrOffsetOutOfRange, to, l.pub.start.Load())
		}
		if err := m.pruner.truncate(to); err != nil {
			return l.health.fail("truncate", err)
		}
		return nil
	})
}

// Reset durably discards all records and restarts the log at offset start. A follower uses it when its
// leader has nothing older.
func (l *Log) Reset(start int64) error {
	return l.exclusively(func(m maintainer) error {
		if err := l.health.err(); err != nil {
			return err
		}
		if start < 0 {
			return fmt.Errorf("%w: reset to %d", ErrOffsetOutOfRange, start)
		}
		if err := m.pruner.reset(start); err != nil {
			return l.health.fail("reset", err)
		}
		return nil
	})
}

// truncate implements Log.Truncate. The caller holds writer.mu.
func (p *pruner) truncate(to int64) error {
	if to >= p.pub.end.Load() {
		p.pub.epochs.truncateEnd(to)
		return p.syncer.saveEpochs()
	}
	old := p.pub.view.Load()
	i := old.covering(to)
	active, begins, end, err := p.cutAt(old, i, to)
	if err != nil {
		return err
	}
	if start := p.pub.start.Load(); end < start {
		// No readable records remain. The start moves back if it was inside the removed batch, but not
		// if it was in a gap.
		if begins <= to {
			start = min(start, begins)
		}
		return p.reset(start)
	}
	if err := p.uncommit(); err != nil {
		return err
	}
	c := p.syncer.checkpoint
	c.RecoveryPoint, c.Clean = min(c.RecoveryPoint, active.base), min(c.Clean, end)
	if err := p.beginShrink(c); err != nil {
		return err
	}
	from := p.pub.end.Load()
	p.publishShrunk(&view{append(slices.Clone(old.segments[:i]), active)}, end)
	if err := errors.Join(p.dir.removeSegments(old.segments[i+1:]), closeAll(old.segments[i+1:])); err != nil {
		return err
	}
	if end == active.base && active.size.Load() == 0 {
		if active, err = p.replaceEmptied(); err != nil {
			return err
		}
	}
	if err := active.cut(); err != nil {
		return err
	}
	if err := p.dir.sync(); err != nil {
		return err
	}
	p.pub.epochs.truncateEnd(end)
	if err := p.syncer.saveEpochs(); err != nil {
		return err
	}
	p.dir.log.Info("truncated log", "dir", p.dir.path, "from_offset", from, "to_offset", end)
	// The transaction indexes were cut with the segment.
	if err := p.writer.restoreProducers(none, func(*segment, AbortedTransaction) {}); err != nil || active.damaged() == nil {
		return err
	}
	if err := p.writer.roll(); err != nil { // see recovery.sealDamaged
		return err
	}
	return p.syncer.sync()
}

// cutAt finds the first batch of segment i that ends at or after to. It returns a copy of the segment that ends before
// that batch, the batch's base offset, and the end of the copy. The two offsets differ only in a log with gaps. Damage
// before to stays in the log, because its records may be committed.
func (p *pruner) cutAt(v *view, i int, to int64) (cut *segment, begins, end int64, err error) {
	s := v.segments[i]
	w := p.pub.walk(s, p.pub.boundOf(v, i))
	defer w.release()
	var at int64
	if err := w.seek(to - 1); err != nil {
		return nil, 0, 0, err
	}
	for w.offset <= to {
		at, end = w.sc.Pos, w.offset
		st, err := w.next()
		switch {
		case err != nil:
			return nil, 0, 0, err
		case st.damage == nil:
			begins = st.batch.BaseOffset()
		case end < to:
			s.report(*st.damage)
			at, begins, end = w.sc.Pos, to, to
		default:
			begins = to
		}
	}
	cut, err = p.shortened(s, at, end)
	if errors.Is(err, errTxnEntry) {
		if err = p.reader.rebuildTxnIndex(v, i); err == nil {
			cut, err = p.shortened(s, at, end)
		}
	}
	if isDamage(err) {
		s.distrustIndex()
		cut, err = p.shortened(s, at, end)
	}
	return cut, begins, end, err
}

// shortened returns a copy of s that ends at a position and offset, and is ready for appends.
func (p *pruner) shortened(s *segment, at, end int64) (*segment, error) {
	cut, err := s.truncated(at, end)
	if err != nil {
		return nil, err
	}
	for _, d := range s.damaged() {
		d.To = min(d.To, end)
		cut.addDamage(d)
	}
	if _, err = cut.resume(p.dir.now()); isDamage(err) && cut.needsRepair() {
		cut.indexDamaged.Store(true) // so that Repair finds the true largest timestamp
		cut.maxTime.Store(s.maxTime.Load())
		cut.maxTimeOffset, err = end-1, nil
	}
	return cut, err
}

// reset implements Log.Reset. The caller holds writer.mu.
func (p *pruner) reset(start int64) error { return p.resetWith(start, nil) }

// resetWith implements Log.Seed. The caller holds writer.mu.
func (p *pruner) resetWith(start int64, producers *producer.State) error {
	// A crash may leave some segments, and the removed ones may hold the only trace of a producer; see
	// moveStart.
	if err := p.syncer.sync(); err != nil {
		return err
	}
	if err := p.uncommit(); err != nil {
		return err
	}
	old := p.pub.view.Load()
	from := p.pub.end.Load()
	// Clear the recovery point, so that a crash leaves a shorter log rather than a damaged one.
	c := p.syncer.checkpoint
	c.RecoveryPoint, c.Clean = 0, 0
	if err := p.beginShrink(c); err != nil {
		return err
	}
	// Remove the segments left by MoveStart first. On their own they would look like a log that lost
	// its end.
	first := old.covering(p.syncer.checkpoint.Start)
	for _, s := range old.segments[:first] {
		if err := p.dir.removeSegment(s.base); err != nil {
			return err
		}
	}
	if err := p.dir.removeSegments(old.segments[first:]); err != nil {
		return err
	}
	if err := p.writer.seedProducers(start, producers); err != nil {
		return err
	}
	if err := p.dir.sync(); err != nil {
		return err
	}
	p.pub.epochs.publish(nil)
	// The epochs come first: with the new checkpoint, the next Open would give the old ones to the new records.
	if err := p.syncer.saveEpochs(); err != nil {
		return err
	}
	if err := p.syncer.saveCheckpoint(logfile.Checkpoint{Start: start, RecoveryPoint: start}); err != nil {
		return err
	}
	s, err := p.dir.createSegment(start)
	if err != nil {
		return err
	}
	s.snapshotSynced = true
	p.pub.gaps.Store(false)
	p.pub.start.Store(start)
	p.publishShrunk(&view{[]*segment{s}}, start)
	p.pub.durable.Store(start)
	p.syncer.flushed = start
	p.dir.log.Info("reset log", "dir", p.dir.path, "from_offset", from, "start_offset", start)
	return errors.Join(p.dir.sync(), closeAll(old.segments))
}

// forgetProducers discards the producer state and all its snapshots.
func (w *writer) forgetProducers() error {
	if err := w.snapshots.remove(func(int64) bool { return true }); err != nil {
		return err
	}
	w.producers.Replace(producer.NewState(w.cfg.producerLimits()))
	return nil
}
