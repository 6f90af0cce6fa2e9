package log

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/quorate/quorate/protocol/record"
)

// A Prefix is the committed records that directly precede a log.
type Prefix struct {
	Start, End int64
	Bytes      int64 // an estimate
	// Read returns verified batches, starting with the first one that ends after an offset, or nothing at End.
	Read func(from int64) ([]byte, error)
	// Aborted has at least the aborted transactions whose markers are among the records, in marker order.
	Aborted []AbortedTransaction
}

// Prepend durably lowers Start, by adding one segment before the first. Reads and appends continue. The producer state
// stays as it is, so it must already reflect the records, as it does after Seed or Retain.
func (l *Log) Prepend(ctx context.Context, p Prefix) error {
	ctx, leave := l.compaction.enter(ctx) // it uses the same temporary names
	defer leave()
	batches, err := p.Read(p.Start)
	if err != nil {
		return err
	}
	base := p.Start
	if len(batches) > 0 { // the start may lie inside a batch
		base = min(base, record.Batch(batches).BaseOffset())
	}
	if p.End-base > math.MaxInt32 {
		return fmt.Errorf("offsets %d to %d do not fit in one segment", base, p.End-1)
	}
	s := &prepended{Prefix: p}
	s.cleaned, s.offset = segmentAt(location{dir: l.dir, base: base, cleaned: true}), base
	s.cfg, _ = l.writer.compactionInput(0)
	if err = s.fill(ctx, batches); err == nil {
		err = l.maintain(func(m maintainer) error { return m.pruner.prepend(s) })
	}
	if err != nil {
		return errors.Join(err, s.discard())
	}
	return nil
}

// prepended is the segment of a Prefix, under temporary names.
type prepended struct {
	Prefix
	mended
	epochs epochCache
}

// fill writes the first batches and all that follow, and syncs them.
func (p *prepended) fill(ctx context.Context, batches []byte) (err error) {
	s := p.cleaned
	if err := s.checkRoom(2 * p.Bytes); err != nil {
		return err
	}
	if err := s.dir.removeCleaned(s.base); err != nil {
		return err
	}
	if err := s.file.Create(); err != nil {
		return err
	}
	p.out = bufio.NewWriterSize(io.NewOffsetWriter(s.file, 0), cleanChunk)
	for len(batches) > 0 {
		if err := cmp.Or(context.Cause(ctx), p.addBatches(batches)); err != nil {
			return err
		}
		if batches, err = p.Read(p.offset); err != nil {
			return err
		}
	}
	if p.offset < p.End { // a segment ends where the next one begins
		if err := p.addBatches(record.NewPlaceholder(p.End-1, 0, max(0, p.epochs.latest()))); err != nil {
			return err
		}
	}
	for _, a := range p.Aborted {
		if a.Last >= s.base && a.Last < p.End {
			if _, err := s.txns.append(a); err != nil {
				return err
			}
		}
	}
	s.sealedSynced, s.snapshotSynced = true, true
	s.noteArrival(s.dir.clock.Now().UnixMilli())
	if err := p.out.Flush(); err != nil {
		return err
	}
	if err := s.flushIndexes(); err != nil {
		return err
	}
	return s.sync()
}

func (p *prepended) addBatches(batches []byte) error {
	for b, err := range record.Split(batches) {
		if err != nil {
			return err
		}
		if b.BaseOffset() < p.offset || b.LastOffset() >= p.End {
			return fmt.Errorf("the batch with offsets %d to %d does not fit between %d and %d", b.BaseOffset(), b.LastOffset(), p.offset, p.End)
		}
		p.epochs.assign(b.LeaderEpoch(), max(b.BaseOffset(), p.Start))
		if err := p.add(b); err != nil {
			return err
		}
	}
	return nil
}

// prepend installs s, unless the log has changed meanwhile.
func (p *pruner) prepend(s *prepended) error {
	v, err := p.syncer.prepareReplacement(s.sparse)
	if err != nil {
		return err
	}
	if start := p.pub.start.Load(); start != s.End || v.segments[0].base != s.End {
		return fmt.Errorf("the records end at offset %d, but the log starts at %d in a segment from %d", s.End, start, v.segments[0].base)
	}
	if known := p.pub.epochs.all(); len(known) > 0 && known[0].Epoch < s.epochs.latest() {
		return fmt.Errorf("records of leader epoch %d cannot precede those of epoch %d", s.epochs.latest(), known[0].Epoch)
	}
	if err := p.journal.floor(s.End); err != nil { // the commit log may have frames for an earlier file of that name
		return err
	}
	if err := p.installPrefix(s); err != nil {
		return p.health.fail("prepend a segment", err)
	}
	return nil
}

// installPrefix writes the checkpoint last. Until then, recovery deletes the segment as one before the start.
func (p *pruner) installPrefix(s *prepended) error {
	if err := p.dir.beginSwap(s.cleaned); err != nil {
		return err
	}
	named, err := p.dir.swapFiles([]*segment{s.cleaned}, s.cleaned)
	if err != nil {
		return err
	}
	p.writer.prependSegment(named, &s.epochs)
	if err := p.syncer.saveEpochs(); err != nil {
		return err
	}
	c := p.syncer.checkpoint
	c.Start, c.Clean = s.Start, min(c.Clean, s.Start)
	if err := p.syncer.saveCheckpoint(c); err != nil {
		return err
	}
	p.writer.publishStart(s.Start)
	return nil
}

func (w *writer) prependSegment(s *segment, epochs *epochCache) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range w.pub.epochs.all() {
		epochs.assign(e.Epoch, e.Start)
	}
	w.pub.epochs.publish(epochs.all())
	w.pub.view.Store(&view{append([]*segment{s}, w.pub.view.Load().segments...)})
}
