package log

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// beginRepair makes s a sealed segment that recovery does not scan, and prepares m to replace it.
func (p *pruner) beginRepair(s *segment, m *mended) (err error) {
	p.syncer.marked = true
	if m.cfg, err = p.writer.rollPast(s); err != nil {
		return err
	}
	v, err := p.syncer.prepareReplacement(false)
	if err != nil {
		return err
	}
	i := slices.Index(v.segments, s)
	if i < 0 || s == v.active() {
		return errAbandoned
	}
	m.replacement = replacement{old: []*segment{s}, cleaned: segmentAt(location{dir: p.dir, base: s.base, cleaned: true}), end: v.segments[i+1].base}
	m.truncations = p.truncations
	return nil
}

// rollPast seals s if it is active, and returns the config.
func (w *writer) rollPast(s *segment) (Config, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s == w.pub.view.Load().active() && s.base < w.pub.end.Load() {
		// The clean-shutdown marker no longer matches, but stays as proof that the damage is no torn write.
		w.cleanMarker = false
		if err := w.roll(); err != nil {
			return w.cfg, w.health.fail("roll segment", err)
		}
	}
	return w.cfg, nil
}

// installRepair replaces a damaged segment, atomically and durably.
func (p *pruner) installRepair(m *mended) error {
	if err := p.prepareInstall(m); err != nil {
		return err
	}
	return p.swapAll(m)
}

// prepareInstall checks that adjacent segments can still be replaced, and discards their replacements otherwise.
func (p *pruner) prepareInstall(all ...*mended) (err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, discardAll(all))
		}
	}()
	for _, m := range all {
		if p.truncations != m.truncations || !slices.Contains(p.pub.view.Load().segments, m.old[0]) {
			return errAbandoned
		}
		if m.sparse {
			if err := p.syncer.allowGaps(); err != nil {
				return err
			}
		}
		if err := m.holdOld(); err != nil && !isNotExist(err) {
			return err
		}
	}
	return p.journal.floor(all[len(all)-1].end) // positions may differ in the new files
}

// swapAll replaces the files of adjacent segments, and then shows them to readers all at once.
func (p *pruner) swapAll(all ...*mended) error {
	var old, next []*segment
	for _, m := range all {
		swapped, err := p.swapRepaired(m)
		if err != nil {
			return p.health.fail("replace a damaged segment", err)
		}
		s := m.old[0]
		old, next = append(old, s), append(next, swapped...)
		p.dir.log.Info("rewrote a segment to repair the log", "file", s.name(), "damaged_ranges_before", len(s.damaged()), "damaged_ranges", len(swapped[0].damaged()))
	}
	p.generation++
	p.writer.replaceSegments(old, next...)
	return closeAll(old)
}

// swapRepaired puts the files of m in place, and returns its segments under their final names.
func (p *pruner) swapRepaired(m *mended) ([]*segment, error) {
	old, s := m.old[0], p.dir.renamed(m.cleaned)
	s.txns.adopt(old.txns)
	s.damage.Store(m.cleaned.damage.Load())
	next := []*segment{s}
	if m.freshStart > 0 {
		if err := p.writer.removeSnapshotsBetween(-1, min(m.freshStart, m.end-1)+1); err != nil {
			return nil, err
		}
	}
	if m.full {
		rest, err := p.dir.createSegment(m.offset)
		if err != nil {
			return nil, err
		}
		rest.sealedSynced, rest.snapshotSynced = true, true
		rest.noteArrival(p.dir.clock.Now().UnixMilli())
		rest.addDamage(Damage{From: m.offset, To: m.end, File: rest.name(), Reason: "the file is missing"})
		next = append(next, rest)
	}
	if err := m.cleaned.close(); err != nil {
		return nil, err
	}
	return next, p.dir.renameRepaired(s.base)
}

// renameRepaired durably gives a rewritten segment its names. Recovery rebuilds both indexes of a segment that lacks its
// time index, so that file goes first and returns last. The transaction index holds no positions, and stays.
func (d *directory) renameRepaired(base int64) error {
	if err := disk.RemoveIfThere(d.fsys, d.offsetFile(base, logfile.TimeIndexSuffix)); err != nil {
		return err
	}
	for _, suffix := range []string{logfile.LogSuffix, logfile.IndexSuffix, logfile.TimeIndexSuffix} {
		name := d.offsetFile(base, suffix)
		if err := d.fsys.Rename(name+logfile.CleanedSuffix, name); err != nil {
			return err
		}
	}
	return d.sync()
}
