package log

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// beginCleaning selects the segments to compact and makes them durable. It returns nil if there is
// nothing to do.
func (p *pruner) beginCleaning(r *reader, policy CleanPolicy) (*cleaning, error) {
	c := &cleaning{dir: p.dir, reader: r, epochs: &p.pub.epochs, policy: policy, clean: p.syncer.checkpoint.Clean, truncations: p.truncations}
	c.erased = &p.pub.erased
	c.noMarkers = p.markers != nil && p.markers.Kept == 0
	c.policy.UpTo = p.writer.producers.LastStable(policy.UpTo)
	c.cfg, c.producers = p.writer.compactionInput(policy.UpTo)
	if err := p.writer.sealFor(c.policy); err != nil {
		return nil, err
	}
	segments := p.pub.view.Load().segments
	if n := c.policy.compactable(segments, p.dir.clock.Reached()); n == 0 || segments[n].base <= c.clean && p.expiredBytes(policy, segments[n].base) == 0 {
		return nil, nil
	}
	v, err := p.syncer.prepareReplacement(true)
	if err != nil {
		return nil, err
	}
	n := c.policy.compactable(v.segments, p.dir.clock.Reached())
	c.segments, c.limit = slices.Clone(v.segments[:n]), v.segments[n].base
	blocked, _ := p.blocked()
	c.resume(blocked)
	return c, nil
}

// sealFor rolls the active segment if p wants it compacted.
func (w *writer) sealFor(p CleanPolicy) error {
	if !p.Urgent {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.health.err(); err != nil || !p.seals(w.pub.view.Load().segments, w.pub.end.Load(), w.dir.clock.Reached()) {
		return err
	}
	return w.rollToDelete()
}

// expiredBytes returns the size of the markers that the last compaction had to leave and that one up to
// offset limit would now remove.
func (p *pruner) expiredBytes(policy CleanPolicy, limit int64) int64 {
	if p.markers == nil || limit < p.syncer.checkpoint.Clean {
		return 0
	}
	return p.markers.ExpiredBytes(p.dir.clock.Reached().UnixMilli(), policy.KeepMarkersBefore)
}

// compactionInput returns the config and each live producer's last offset below the high watermark.
func (w *writer) compactionInput(highWatermark int64) (Config, map[int64]int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.producers.Expire(w.dir.now())
	return w.cfg, w.producers.LastOffsets(highWatermark)
}

// finishCleaning records how far the log is compacted, unless it was truncated meanwhile. After a skipped segment, that
// is no further than before.
func (p *pruner) finishCleaning(c *cleaning) error {
	if p.truncations != c.truncations {
		return errAbandoned
	}
	if p.impasse = nil; c.pass.Partial() {
		p.impasse = c.impasse(p.pub.start.Load())
		return nil
	}
	cp := p.syncer.checkpoint
	cp.Clean = max(cp.Clean, c.pass.End())
	if err := p.syncer.saveCheckpoint(cp); err != nil {
		return p.health.fail("write checkpoint", err)
	}
	p.markers = new(c.pass.Markers())
	return nil
}

// A replacement is a compacted segment, durable under temporary names, and the segments it replaces.
type replacement struct {
	old     []*segment
	cleaned *segment
	end     int64               // the base offset of the next segment
	handles []*filecache.Handle // keep the old files readable while their names are reused
}

// holdOld keeps the files of the old segments open until close.
func (r *replacement) holdOld() error {
	for _, s := range r.old {
		for _, f := range []*filecache.File{s.file, s.offsets.file, s.times.file, s.txns.file} {
			if f == nil {
				continue // a transaction index without a file
			}
			h, err := f.Hold()
			if isNotExist(err) && f != s.file {
				continue // an index without entries
			}
			if err != nil {
				return err
			}
			r.handles = append(r.handles, h)
		}
	}
	return nil
}

// close releases all files. After a successful install this frees the space of the old segments, which
// is slow, so the caller must not hold the maintainer.
func (r *replacement) close() error {
	for _, h := range r.handles {
		_ = h.Release() // the files were only read
	}
	return r.cleaned.close()
}

// install replaces segments with their compacted form, atomically and durably.
func (p *pruner) install(c *cleaning, r *replacement) error {
	segments := p.pub.view.Load().segments
	at := slices.Index(segments, r.old[0])
	if p.truncations != c.truncations || at < 0 || !slices.Equal(segments[at:min(at+len(r.old), len(segments))], r.old) {
		return errors.Join(errAbandoned, r.cleaned.close(), p.dir.removeCleaned(r.cleaned.base))
	}
	if !c.floored { // a replay must neither write into the new segments nor recreate the old ones
		if err := p.journal.floor(c.limit); err != nil {
			return err
		}
		c.floored = true
	}
	if err := r.holdOld(); err != nil {
		return err
	}
	s, err := p.swap(r)
	if err != nil {
		return p.health.fail("replace compacted segments", err)
	}
	p.generation++
	p.writer.replaceSegments(r.old, s)
	return closeAll(r.old)
}

// swap durably replaces the files of the old segments, and returns the new segment under its final names.
func (p *pruner) swap(r *replacement) (*segment, error) {
	if err := p.dir.beginSwap(r.cleaned); err != nil {
		return nil, err
	}
	// These snapshots may list transactions as open whose markers the new segment lacks.
	if err := p.writer.removeSnapshotsBetween(r.cleaned.base, r.end); err != nil {
		return nil, err
	}
	return p.dir.swapFiles(r.old, r.cleaned)
}

// beginSwap closes s and durably gives its files the .swap suffix. From then on, recovery completes the
// swap after a crash.
func (d *directory) beginSwap(s *segment) error {
	if err := s.close(); err != nil {
		return err
	}
	for _, suffix := range segmentSuffixes {
		name := d.offsetFile(s.base, suffix)
		if err := d.fsys.Rename(name+logfile.CleanedSuffix, name+logfile.SwapSuffix); err != nil && (suffix != logfile.TxnIndexSuffix || !isNotExist(err)) {
			return err
		}
	}
	return d.sync()
}

// swapFiles renames the .swap files of s over those of group, and returns the segment under its final
// names.
func (d *directory) swapFiles(group []*segment, s *segment) (*segment, error) {
	covered := make([]int64, 0, len(group))
	for _, old := range group[1:] {
		covered = append(covered, old.base)
	}
	if err := d.completeSwap(s.base, covered); err != nil {
		return nil, err
	}
	named := d.renamed(s)
	named.txns.adopt(s.txns)
	if s.txns.count() == 0 && group[0].txns.count() > 0 { // see supersedeAborted
		return named, disk.RemoveIfThere(d.fsys, named.txns.name())
	}
	return named, nil
}

// renamed returns s under its final names, without a transaction index.
func (d *directory) renamed(s *segment) *segment {
	named := d.newSegment(s.base)
	named.size.Store(s.size.Load())
	named.maxTime.Store(s.maxTime.Load())
	named.arrival.Store(s.arrival.Load())
	named.maxTimeOffset = s.maxTimeOffset
	named.inheritFirst(s)
	named.sealedSynced, named.snapshotSynced = s.sealedSynced, s.snapshotSynced
	for to, from := range map[*index]*index{named.offsets: s.offsets, named.times: s.times} {
		to.buffer.Store(&indexBuffer{flushed: from.count(), sums: from.buffer.Load().sums})
		to.synced.Store(int64(from.count()))
	}
	return named
}

// completeSwap removes the covered segments and strips the .swap suffix from the new files. The .log
// file is renamed last, because it marks the swap as unfinished. completeSwap is idempotent.
func (d *directory) completeSwap(base int64, covered []int64) error {
	for _, old := range slices.Backward(covered) {
		if err := d.removeSegment(old); err != nil {
			return err
		}
	}
	for _, suffix := range segmentSuffixes {
		name := d.offsetFile(base, suffix)
		if err := d.fsys.Rename(name+logfile.SwapSuffix, name); err != nil && !isNotExist(err) {
			return err
		}
	}
	return d.sync()
}

// removeCleaned removes what a compaction wrote for the segment at base.
func (d *directory) removeCleaned(base int64) (err error) {
	for _, suffix := range segmentSuffixes {
		err = errors.Join(err, disk.RemoveIfThere(d.fsys, d.offsetFile(base, suffix)+logfile.CleanedSuffix))
	}
	return err
}

// removeSnapshotsBetween removes the snapshots after offset base and before offset end.
func (w *writer) removeSnapshotsBetween(base, end int64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.snapshots.remove(func(offset int64) bool { return base < offset && offset < end })
}

// replaceSegments publishes next in place of group.
func (w *writer) replaceSegments(group []*segment, next ...*segment) {
	w.mu.Lock()
	defer w.mu.Unlock()
	v := w.pub.view.Load()
	at := slices.Index(v.segments, group[0])
	w.pub.view.Store(&view{slices.Concat(v.segments[:at], next, v.segments[at+len(group):])})
}
