package log

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/log/logfile"
)

// RetentionPolicy says what Retain may delete.
type RetentionPolicy struct {
	// MaxAge is how long records are kept after the largest timestamp of their
	// segment, or its last batch if no record has one. Negative means for ever. Kafka: retention.ms.
	MaxAge time.Duration
	// MaxBytes is the size above which the oldest segments go, as long as no less
	// than that remains: with 0 all of them. Negative means no limit. Kafka: retention.bytes.
	MaxBytes int64
	// UpTo is the high watermark: no record at or after it goes.
	UpTo int64
}

// expired is how many of the first segments go. The active one never does.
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

// keeps tells if s, the oldest segment, stays where rest bytes come after it.
func (p RetentionPolicy) keeps(s *segment, rest int64, now time.Time) bool {
	newest := s.newest()
	old := p.MaxAge >= 0 && newest >= 0 && now.Sub(time.UnixMilli(newest)) > p.MaxAge
	return !old && (p.MaxBytes < 0 || rest < p.MaxBytes)
}

// Retain deletes the oldest segments that p does not keep, and forgets producers
// that wrote nothing for too long. Only whole sealed segments go; an active one
// of which nothing is kept is sealed first. It returns how many segments
// went; Start is then durable behind them.
func (l *Log) Retain(ctx context.Context, p RetentionPolicy) (deleted int, err error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	return l.trim(func() ([]*segment, error) { return l.pruner.retain(p) })
}

// SetStart makes offset the first that can be read, durably, and deletes the
// segments that lie before it. It never goes back: an offset at Start or before
// changes nothing. After End it is ErrOffsetOutOfRange.
func (l *Log) SetStart(offset int64) error {
	_, err := l.trim(func() ([]*segment, error) { return l.pruner.setStart(offset) })
	return err
}

// MoveStart is like SetStart, but leaves the segments before the new start for RemoveBelowStart or the
// next Open to delete.
func (l *Log) MoveStart(offset int64) error {
	return l.maintain(func() error { return l.pruner.hideBefore(offset) })
}

// RemoveBelowStart deletes the files of segments that lie before the start.
func (l *Log) RemoveBelowStart(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	_, err := l.trim(l.pruner.dropBelowStart)
	return err
}

// trim runs drop under mu, then unlinks and counts the segments that it returns. Freeing gigabytes is
// slow and happens without the lock, which a checkpoint of the commit log may be waiting for.
func (l *Log) trim(drop func() ([]*segment, error)) (int, error) {
	var gone []*segment
	err := l.maintain(func() (err error) {
		gone, err = drop()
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

// retain is Retain, but leaves the files to unlink.
func (p *pruner) retain(policy RetentionPolicy) (gone []*segment, err error) {
	if err := p.writer.prepareRetention(policy); err != nil {
		return nil, err
	}
	segments := p.pub.view.Load().segments
	n := policy.expired(segments, p.dir.now())
	if n == 0 {
		return nil, nil
	}
	if gone, err = p.moveStart(segments[n].base); err != nil {
		return nil, p.health.fail("delete old segments", err)
	}
	return gone, nil
}

// setStart is SetStart, but leaves the files to unlink.
func (p *pruner) setStart(offset int64) (gone []*segment, err error) {
	if moves, err := p.movesStart(offset); err != nil || !moves {
		return nil, err
	}
	if gone, err = p.moveStart(offset); err != nil {
		return nil, p.health.fail("move log start", err)
	}
	return gone, nil
}

// MoveStart is SetStart, but leaves the files of the segments before the start, which
// nobody can read any more, to RemoveBelowStart, or to the next Open.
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

// dropBelowStart is RemoveBelowStart, but leaves the files to unlink.
func (p *pruner) dropBelowStart() (gone []*segment, err error) {
	segments, start := p.pub.view.Load().segments, p.pub.start.Load()
	if len(segments) == 1 || segments[1].base > start {
		return nil, nil
	}
	// The segment that is the first then may have begun since MoveStart: see moveStart.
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

// movesStart tells if the log may begin at offset, and did not yet. The caller holds roundMu.
func (p *pruner) movesStart(offset int64) (bool, error) {
	if end := p.pub.end.Load(); offset > end {
		return false, fmt.Errorf("%w: start at %d, the log ends at %d", ErrOffsetOutOfRange, offset, end)
	}
	return offset > p.pub.start.Load(), nil
}

// moveStart moves the start to offset, and returns the segments whose files are left to
// unlink. The caller holds roundMu, so the log cannot get shorter meanwhile.
func (p *pruner) moveStart(offset int64) (gone []*segment, err error) {
	// What goes may hold the only trace of a producer: the snapshots behind it must
	// be durable first. And the start must not be behind what is durable.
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

// removeBefore makes start the log's, which is in the checkpoint already, and takes the
// segments before it away, the first one first. Their files have other names then, and are
// left to unlink.
func (p *pruner) removeBefore(start int64) (gone []*segment, err error) {
	if gone, err = p.writer.dropBefore(start); err != nil {
		return nil, err
	}
	for _, s := range gone {
		// The .log first: without it the others are of no use to a start after a crash.
		for _, suffix := range slices.Backward(segmentSuffixes[:]) {
			name := p.dir.offsetFile(s.base, suffix)
			if err := p.dir.fsys.Rename(name, name+logfile.DeletedSuffix); err != nil && !isNotExist(err) {
				return nil, err
			}
		}
		if err := s.close(); err != nil {
			return nil, err
		}
	}
	if len(gone) > 0 {
		p.dir.log.Info("deleted old segments", "dir", p.dir.path, "segments", len(gone), "start_offset", start)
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
	if active.size.Load() == 0 || w.pub.end.Load() > p.UpTo || p.keeps(active, 0, w.dir.now()) {
		return nil
	}
	if err := w.removeCleanMarker(); err != nil {
		return w.health.fail("remove clean-shutdown marker", err)
	}
	if err := w.roll(); err != nil {
		return w.health.fail("roll segment", err)
	}
	return nil
}

// dropBefore publishes the new start and takes the segments before it out of the
// view; their files are the caller's to remove.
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
