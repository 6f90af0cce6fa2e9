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
	old := m.old[0]
	if p.truncations != m.truncations || !slices.Contains(p.pub.view.Load().segments, old) {
		return errors.Join(errAbandoned, m.discard())
	}
	if err := p.journal.floor(m.end); err != nil { // positions may differ in the new file
		return err
	}
	if m.sparse {
		if err := p.syncer.allowGaps(); err != nil {
			return err
		}
	}
	if err := m.holdOld(); err != nil && !isNotExist(err) {
		return err
	}
	next, err := p.swapRepaired(m)
	if err != nil {
		return p.health.fail("replace a damaged segment", err)
	}
	p.writer.replaceSegments(m.old, next...)
	p.dir.log.Info("rewrote a segment to repair the log", "file", old.name(), "damaged_ranges_before", len(old.damaged()), "damaged_ranges", len(next[0].damaged()))
	return old.close()
}

// swapRepaired renames the files. Recovery rebuilds both indexes of a segment that lacks its time index, so that file
// goes first and returns last. The transaction index holds no positions, and stays.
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
		rest.noteArrival(p.dir.now().UnixMilli())
		rest.addDamage(Damage{From: m.offset, To: m.end, File: rest.name(), Reason: "the file is missing"})
		next = append(next, rest)
	}
	if err := errors.Join(m.cleaned.close(), disk.RemoveIfThere(p.dir.fsys, s.Path(logfile.TimeIndexSuffix))); err != nil {
		return nil, err
	}
	for _, suffix := range []string{logfile.LogSuffix, logfile.IndexSuffix, logfile.TimeIndexSuffix} {
		if err := p.dir.fsys.Rename(m.cleaned.Path(suffix), s.Path(suffix)); err != nil {
			return nil, err
		}
	}
	return next, p.dir.sync()
}
