package log

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/storage/log/logfile"
)

// RetentionPolicy says what Retain may delete.
type RetentionPolicy struct {
	// MaxAge is how long a segment is kept after its largest timestamp or, if it has none, after its
	// last append. Negative means no limit. Kafka: retention.ms.
	MaxAge time.Duration
	// MaxBytes deletes the oldest segments as long as at least this much remains, so 0 deletes all.
	// Negative means no limit. Kafka: retention.bytes.
	MaxBytes int64
	// UpTo is the high watermark. Records at or after it are never deleted.
	UpTo int64
	// Uploaded says that the records before UpTo are also kept elsewhere. MaxAge then does not wait for a timestamp from the
	// future, so the caller must have judged that segment's age.
	Uploaded bool
}

// expired returns how many leading segments to delete. It never counts the active one.
func (p RetentionPolicy) expired(segments []*segment, now time.Time) (n int) {
	var total int64
	for _, s := range segments {
		total += s.size.Load()
	}
	for n < len(segments)-1 && segments[n+1].base <= p.UpTo {
		total -= segments[n].size.Load()
		if p.keeps(segments[n], total, now) {
			break
		}
		n++
	}
	return n
}

// keeps reports whether to keep s, the oldest segment, when rest bytes follow it.
func (p RetentionPolicy) keeps(s *segment, rest int64, now time.Time) bool {
	newest := s.newest()
	old := p.MaxAge >= 0 && newest >= 0 && now.Sub(time.UnixMilli(newest)) > p.MaxAge
	judged := p.Uploaded && p.MaxAge >= 0 && IsFuture(newest, now)
	return !old && !judged && (p.MaxBytes < 0 || rest < p.MaxBytes)
}

// Retain deletes the oldest segments that p does not keep, durably advances Start, and expires idle
// producers. An expired active segment is sealed and deleted too. It returns the number of deleted
// segments.
func (l *Log) Retain(ctx context.Context, p RetentionPolicy) (deleted int, err error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	return l.trim(func(pr *pruner) ([]*segment, error) { return pr.retain(p) })
}

// SetStart durably advances Start to offset and deletes the segments before it. It does nothing if
// offset is at or before Start, and returns ErrOffsetOutOfRange if it is after End.
func (l *Log) SetStart(offset int64) error {
	_, err := l.trim(func(p *pruner) ([]*segment, error) { return p.setStart(offset) })
	return err
}

// MoveStart is like SetStart, but leaves the segments before the new start for RemoveBelowStart or the
// next Open to delete.
func (l *Log) MoveStart(offset int64) error {
	return l.maintain(func(m maintainer) error { return m.pruner.hideBefore(offset) })
}

// RemoveBelowStart deletes the files of segments that lie before the start, including the active one.
func (l *Log) RemoveBelowStart(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	_, err := l.trim((*pruner).dropBelowStart)
	return err
}

// trim runs drop, then unlinks and counts the segments that it returns. Freeing gigabytes is
// slow and happens without the maintainer, which a checkpoint of the commit log may be waiting for.
func (l *Log) trim(drop func(*pruner) ([]*segment, error)) (int, error) {
	var gone []*segment
	err := l.maintain(func(m maintainer) (err error) {
		gone, err = drop(m.pruner)
		return err
	})
	if err != nil {
		return 0, err
	}
	if err := l.dir.unlink(gone); err != nil {
		return len(gone), l.health.fail("delete old segments", err)
	}
	return len(gone), nil
}

// retain implements Log.Retain and returns the segments to unlink.
func (p *pruner) retain(policy RetentionPolicy) (gone []*segment, err error) {
	if err := p.writer.prepareRetention(policy); err != nil {
		return nil, err
	}
	segments := p.pub.view.Load().segments
	n := policy.expired(segments, p.dir.clock.Reached())
	if n == 0 {
		return nil, nil
	}
	if gone, err = p.moveStart(segments[n].base); err != nil {
		return nil, p.health.fail("delete old segments", err)
	}
	return gone, nil
}

// setStart implements Log.SetStart and returns the segments to unlink.
func (p *pruner) setStart(offset int64) (gone []*segment, err error) {
	if moves, err := p.movesStart(offset); err != nil || !moves {
		return nil, err
	}
	if gone, err = p.moveStart(offset); err != nil {
		return nil, p.health.fail("move log start", err)
	}
	return gone, nil
}

// hideBefore implements Log.MoveStart.
func (p *pruner) hideBefore(offset int64) error {
	if moves, err := p.movesStart(offset); err != nil || !moves {
		return err
	}
	if err := p.syncer.sync(); err != nil { // see moveStart
		return err
	}
	c := p.syncer.checkpoint
	c.Start = offset
	if err := p.syncer.saveCheckpoint(c); err != nil {
		return p.health.fail("move log start", err)
	}
	p.writer.publishStart(offset)
	return nil
}

// dropBelowStart implements Log.RemoveBelowStart and returns the segments to unlink.
func (p *pruner) dropBelowStart() (gone []*segment, err error) {
	if err := p.writer.rollIfDeleted(); err != nil {
		return nil, err
	}
	segments, start := p.pub.view.Load().segments, p.pub.start.Load()
	if len(segments) == 1 || segments[1].base > start {
		return nil, nil
	}
	// The new first segment may have been rolled since MoveStart; see moveStart.
	if err := p.syncer.sync(); err != nil {
		return nil, err
	}
	if gone, err = p.removeBefore(start); err != nil {
		return nil, p.health.fail("delete old segments", err)
	}
	if err := p.dir.sync(); err != nil {
		return nil, p.health.fail("delete old segments", err)
	}
	return gone, nil
}

// movesStart reports whether offset is a valid new start.
func (p *pruner) movesStart(offset int64) (bool, error) {
	if end := p.pub.end.Load(); offset > end {
		return false, fmt.Errorf("%w: cannot start at %d: the log ends at %d", ErrOffsetOutOfRange, offset, end)
	}
	return offset > p.pub.start.Load(), nil
}

// moveStart moves the start to offset and returns the segments to unlink.
func (p *pruner) moveStart(offset int64) (gone []*segment, err error) {
	// The deleted segments may hold the only trace of a producer, so later snapshots must be durable
	// first. The start must not pass the durable end either.
	if err := p.syncer.sync(); err != nil {
		return nil, err
	}
	c := p.syncer.checkpoint
	c.Start = max(offset, p.pub.start.Load())
	if err := p.syncer.saveCheckpoint(c); err != nil {
		return nil, err
	}
	if gone, err = p.removeBefore(c.Start); err != nil {
		return nil, err
	}
	return gone, p.dir.sync()
}

// removeBefore publishes start, which is already in the checkpoint, and renames the files of earlier
// segments, oldest first. The caller unlinks them.
func (p *pruner) removeBefore(start int64) (gone []*segment, err error) {
	gone, err = p.writer.dropBefore(start)
	if len(gone) > 0 {
		p.journal.drain()
	}
	if err != nil {
		return nil, errors.Join(err, closeAll(gone))
	}
	for _, s := range gone {
		// The .log file goes first, because recovery discards indexes without one.
		for _, suffix := range slices.Backward(segmentSuffixes[:]) {
			name := p.dir.offsetFile(s.base, suffix)
			if err := p.dir.fsys.Rename(name, name+logfile.DeletedSuffix); err != nil && !isNotExist(err) {
				return nil, errors.Join(err, closeAll(gone))
			}
		}
		if err := s.close(); err != nil {
			return nil, errors.Join(err, closeAll(gone))
		}
	}
	if len(gone) > 0 {
		p.dir.log.Debug("deleted old segments", "dir", p.dir.path, "segments", len(gone), "start_offset", start)
	}
	return gone, nil
}

// prepareRetention expires producers, and rolls the active segment if p keeps nothing of it.
func (w *writer) prepareRetention(p RetentionPolicy) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.health.err(); err != nil {
		return err
	}
	w.producers.Expire(w.dir.now())
	active := w.pub.view.Load().active()
	if active.size.Load() == 0 || w.pub.end.Load() > p.UpTo || p.keeps(active, 0, w.dir.clock.Reached()) {
		return nil
	}
	return w.rollToDelete()
}

// smallSegment is the size below which an active segment is not worth a roll.
const smallSegment = 1 << 20

// rollIfDeleted rolls the active segment if all its records lie before the start. A small one stays while there is space,
// because Kafka Streams empties its repartition topics twice a minute.
func (w *writer) rollIfDeleted() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	size := w.pub.view.Load().active().size.Load()
	if size == 0 || w.pub.start.Load() < w.pub.end.Load() || size < smallSegment && !w.dir.scarce() {
		return nil
	}
	if err := w.health.err(); err != nil {
		return err
	}
	return w.rollToDelete()
}

func (w *writer) rollToDelete() error {
	if err := w.removeCleanMarker(); err != nil {
		return w.health.fail("remove clean-shutdown marker", err)
	}
	if err := w.roll(); err != nil {
		return w.health.fail("roll segment", err)
	}
	return nil
}

// dropBefore publishes the new start and a view without the earlier segments. The caller removes their
// files.
func (w *writer) dropBefore(start int64) (gone []*segment, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	segments := w.pub.view.Load().segments
	n := 0
	for n < len(segments)-1 && segments[n+1].base <= start {
		n++
	}
	w.pub.start.Store(start)
	if n > 0 {
		w.pub.view.Store(&view{slices.Clone(segments[n:])})
	}
	w.pub.epochs.truncateStart(start)
	first := segments[n].base
	return segments[:n], w.snapshots.remove(func(offset int64) bool { return offset < first })
}

// publishStart moves the start offset without dropping segments.
func (w *writer) publishStart(start int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pub.start.Store(start)
	w.pub.epochs.truncateStart(start)
}
