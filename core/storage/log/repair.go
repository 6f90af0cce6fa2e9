package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
)

// A Source returns the first piece of the offsets [from, to). Unless it is missing, it has passed Log.CheckPiece.
type Source func(ctx context.Context, from, to int64) (Piece, error)

// or returns a source that asks fallback for what s lacks.
func (s Source) or(fallback Source) Source {
	var lacksUpTo int64
	return func(ctx context.Context, from, to int64) (Piece, error) {
		if from >= lacksUpTo {
			p, err := s(ctx, from, to)
			if err != nil || !p.Missing {
				return p, err
			}
			lacksUpTo = p.Next
		}
		return fallback(ctx, from, min(to, lacksUpTo))
	}
}

// RepairPolicy says how Repair replaces damage.
type RepairPolicy struct {
	// Others reads the other replicas.
	Others Source
	// Compacted says that the replicas compact their logs.
	Compacted bool
	// Skip is nil unless an operator has decided to lose records. It is called for offsets that no replica has. If it
	// returns true, an empty batch takes their place, and the damaged bytes are dropped.
	Skip func(d Damage) (bool, error)
}

// Repair rewrites the damaged segments with what other replicas have, and rebuilds damaged indexes. Damage that no
// replica can replace stays as it is, and is no error. Reads and appends continue. Each segment is replaced atomically
// and durably. Repair takes turns with Clean, and has the same errors.
func (l *Log) Repair(ctx context.Context, policy RepairPolicy) error {
	ctx, leave := l.compaction.enter(ctx)
	defer leave()
	r := repair{log: l, policy: policy}
	errs := []error{l.RemoveBelowStart(ctx)}
	for from := int64(0); ctx.Err() == nil && l.Err() == nil; {
		segments := l.pub.view.Load().segments
		i := slices.IndexFunc(segments, func(s *segment) bool { return s.base >= from && s.needsRepair() })
		if i < 0 {
			break
		}
		from = segments[i].base + 1
		if err := r.segment(ctx, segments[i]); !errors.Is(err, errAbandoned) && !isClosed(err) {
			errs = append(errs, err)
		}
	}
	if l.pub.replay.Load() != nil && (r.changed || len(l.Damage()) == 0) {
		errs = append(errs, r.change("replay producers", func(m maintainer) error {
			if err := m.syncer.sync(); err != nil {
				return err
			}
			return l.writer.replayAgain()
		}))
	}
	return cmp.Or(l.Err(), context.Cause(ctx), cmp.Or(errs...))
}

// A repair is one call of Log.Repair.
type repair struct {
	log     *Log
	policy  RepairPolicy
	changed bool // a segment has been replaced
}

// change runs f while appends wait. Its error fails the log.
func (r *repair) change(doing string, f func(maintainer) error) error {
	return r.log.exclusively(func(m maintainer) error {
		if err := r.log.Err(); err != nil {
			return err
		}
		if err := f(m); err != nil {
			return r.log.health.fail(doing, err)
		}
		return nil
	})
}

// segment repairs s as far as possible.
func (r *repair) segment(ctx context.Context, s *segment) error {
	if ok, err := r.worthwhile(ctx, s); err != nil || !ok {
		return err
	}
	m, err := r.rewrite(ctx, s, false)
	if err != nil {
		return err
	}
	if r.policy.Compacted && r.policy.Skip == nil && (m.sparse || r.log.Gaps()) && m.cleaned.size.Load() != s.size.Load() {
		if err := m.discard(); err != nil {
			return err
		}
		return r.recopy(ctx, s)
	}
	return r.install(m)
}

// worthwhile reports whether rewriting s would improve it.
func (r *repair) worthwhile(ctx context.Context, s *segment) (bool, error) {
	if s.indexDamaged.Load() || r.policy.Skip != nil {
		return true, nil
	}
	end := r.log.End()
	v := r.log.pub.view.Load()
	i := slices.Index(v.segments, s)
	if i < 0 {
		return false, errAbandoned
	}
	for _, d := range s.damaged() {
		if found, err := r.obtainable(ctx, s, d, segmentEnd(v.segments, i, end)); found || err != nil {
			return found, err
		}
	}
	return false, nil
}

// obtainable reports whether any part of d can be replaced.
func (r *repair) obtainable(ctx context.Context, s *segment, d Damage, bound int64) (bool, error) {
	own := r.log.pub.ownCopy(s, bound)
	defer own.release()
	if err := own.seek(d.From); err != nil {
		return false, err
	}
	source, start := r.policy.Others.or(own.piece), r.log.Start()
	for from := max(d.From, start); from < min(d.To, bound); {
		p, err := source(ctx, from, d.To)
		if err != nil || !p.Missing {
			return err == nil, err
		}
		from = p.Next
	}
	return d.To <= start, nil
}

// recopy takes the whole log from the other replicas, because they have compacted the damaged part differently.
// Mixing the two could pair one's old value with the other's lack of its tombstone, or aborted records with the lack
// of their marker. The damaged segment comes last, so that an interrupted copy is repeated.
func (r *repair) recopy(ctx context.Context, damaged *segment) error {
	segments := r.log.pub.view.Load().segments
	i := slices.Index(segments, damaged)
	if i < 0 {
		return errAbandoned
	}
	var later []*segment
	if r.log.Gaps() { // otherwise they still have every tombstone and marker
		later = slices.Clone(segments[i+1:])
		slices.Reverse(later)
	}
	err := r.change("begin to copy the log", func(m maintainer) error {
		c := m.syncer.checkpoint
		c.Clean, m.pruner.markers, r.changed = 0, nil, true
		return errors.Join(m.syncer.saveCheckpoint(c), r.log.writer.requireReplay(segments[0].base, segments[0].base))
	})
	for _, s := range slices.Concat(later, segments[:i+1]) {
		if err != nil || s.size.Load() == 0 && !s.needsRepair() {
			continue
		}
		var m *mended
		if m, err = r.rewrite(ctx, s, true); err == nil {
			err = r.install(m)
		}
	}
	return err
}

// rewrite seals s and writes its replacement under temporary names.
func (r *repair) rewrite(ctx context.Context, s *segment, preferOthers bool) (*mended, error) {
	// A full disk would fail the next append, and with it the node.
	if free, err := s.dir.fsys.Free(s.dir.path); err == nil && free < 2*s.size.Load() {
		return nil, fmt.Errorf("rewriting %s needs %d bytes of free space, and the disk has %d", s.name(), 2*s.size.Load(), free)
	}
	m := &mended{policy: r.policy, pub: r.log.pub, offset: s.base}
	if err := r.log.maintain(func(mt maintainer) error { return mt.pruner.beginRepair(s, m) }); err != nil {
		return nil, err
	}
	if err := m.chooseStart(preferOthers); err != nil {
		return nil, err
	}
	m.own = r.log.pub.ownCopy(s, m.end)
	defer m.own.release()
	source := Source(m.own.piece).or(r.policy.Others)
	if preferOthers {
		source = r.policy.Others.or(m.own.piece)
	}
	if err := m.write(ctx, source); err != nil {
		return nil, errors.Join(err, m.discard())
	}
	return m, nil
}

func (r *repair) install(m *mended) error {
	err := r.log.maintain(func(mt maintainer) error { return mt.pruner.installRepair(m) })
	r.changed = r.changed || err == nil
	return errors.Join(err, m.close())
}
