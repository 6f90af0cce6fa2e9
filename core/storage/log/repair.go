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

// firstOf returns a source that asks each of sources in turn.
func firstOf(sources []Source) Source {
	return func(ctx context.Context, from, to int64) (Piece, error) {
		for _, s := range sources {
			p, err := s(ctx, from, to)
			if err != nil || !p.Missing {
				return p, err
			}
			to = min(to, p.Next) // from there on, it may have the records
		}
		return Piece{Next: to, Missing: true}, nil
	}
}

// ErrRepairInterrupted is returned by Repair if a log has changed under it, so that another call may succeed.
var ErrRepairInterrupted = errors.New("the repair was interrupted")

// RepairPolicy says how Repair replaces damage.
type RepairPolicy struct {
	// Others has a source for each other replica, the best first.
	Others []Source
	// Compacted says that the replicas compact their logs.
	Compacted bool
	// CatchingUp says that this replica is out of sync, so the others may have compacted beyond its end.
	CatchingUp bool
	// Skip is nil unless an operator has decided to lose records. It reports whether that covers the offsets [from, to),
	// which no replica can replace safely. An empty batch then takes their place, or else what a replica has that is
	// compacted differently.
	Skip func(from, to int64) bool
	// BeforeSkip, if set, is called when a segment's replacement is ready and lacks damaged bytes. Its error keeps the segment.
	BeforeSkip func(skipped []Damage) error
	// BeforeZeroing, if set, is called before a segment's file is replaced by one that has zeros for sectors which the disk
	// could not read. The error may pass, so the file may hold the last copy of those records. Its error keeps the segment.
	BeforeZeroing func(file string) error
}

func (p RepairPolicy) skips(from, to int64) bool { return p.Skip != nil && p.Skip(from, to) }

// Repair rewrites the damaged segments with what other replicas have, and rebuilds damaged indexes. Damage that no
// replica can replace stays as it is, and is no error. Reads and appends continue. Each segment is replaced atomically
// and durably. Repair takes turns with Clean, and has the same errors.
func (l *Log) Repair(ctx context.Context, policy RepairPolicy) error {
	ctx, leave := l.compaction.enter(ctx)
	defer leave()
	r := repair{log: l, policy: policy, others: firstOf(policy.Others), mixer: mixer{log: l, policy: policy, plain: none}}
	if policy.Compacted {
		r.others = r.mixer.piece
	}
	if l.Gaps() { // also if the topic is no longer compacted
		r.others = r.notingRevivals(r.others)
	}
	errs := []error{l.RemoveBelowStart(ctx)}
	for from := int64(0); ctx.Err() == nil && l.Err() == nil; {
		segments := l.pub.view.Load().segments
		i := slices.IndexFunc(segments, func(s *segment) bool { return s.base >= from && s.needsRepair() })
		if i < 0 {
			break
		}
		from = segments[i].base + 1
		errs = append(errs, r.segment(ctx, segments[i]))
	}
	if left := l.Damage(); len(left) > 0 && left[0].From < r.mixer.refused {
		errs = append(errs, r.recopy(ctx, max(r.mixer.refused, r.mixer.compacted)))
	}
	abandoned := func(err error) bool { return errors.Is(err, errAbandoned) || isClosed(err) }
	if slices.ContainsFunc(errs, abandoned) && len(l.Damage()) > 0 {
		errs = append(errs, fmt.Errorf("%w: the log was truncated or trimmed meanwhile", ErrRepairInterrupted))
	}
	errs = slices.DeleteFunc(errs, abandoned)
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
	others  Source
	mixer   mixer // chooses the pieces if the log is compacted
	changed bool  // a segment has been replaced
	revived bool  // see notingRevivals
}

// notingRevivals returns others, and notes if a piece may bring back a transaction that this log had compacted away. A
// transaction index that was rebuilt since then lacks its abort, so consumers would take it for committed.
func (r *repair) notingRevivals(others Source) Source {
	return func(ctx context.Context, from, to int64) (Piece, error) {
		p, err := others(ctx, from, to)
		if err == nil && shapeOf(from, p).plain != none && !r.mixer.sameSize(from, p) {
			r.revived = true
		}
		return p, err
	}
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
	m, err := r.rewrite(ctx, s, r.policy, false, func(own Source) Source { return own.or(r.others) })
	if err != nil {
		return err
	}
	if len(m.skipped) > 0 && r.policy.BeforeSkip != nil {
		err = r.policy.BeforeSkip(m.skipped)
	}
	if err == nil && r.mixer.forced {
		err = r.change("prepare to mix compacted logs", func(mt maintainer) error {
			if err := mt.pruner.forgetCleaning(); err != nil {
				return err
			}
			return r.log.writer.requireReplay(s.base, s.base)
		})
	}
	if err == nil {
		err = r.beforeZeroing(m)
	}
	if err == nil && r.revived {
		err = r.change("prepare to index transactions again", func(maintainer) error { return r.log.writer.requireReplay(s.base, s.base) })
	}
	if err != nil {
		return errors.Join(err, m.discard())
	}
	return r.install(m)
}

// beforeZeroing calls RepairPolicy.BeforeZeroing for the replacements that need it.
func (r *repair) beforeZeroing(all ...*mended) error {
	for _, m := range all {
		if !m.zeroed || r.policy.BeforeZeroing == nil {
			continue
		}
		if err := r.policy.BeforeZeroing(m.old[0].name()); err != nil {
			return err
		}
	}
	return nil
}

// worthwhile reports whether rewriting s would improve it.
func (r *repair) worthwhile(ctx context.Context, s *segment) (bool, error) {
	if s.indexDamaged.Load() {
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
	source, start := r.others.or(own.piece), r.log.Start()
	for from := max(d.From, start); from < min(d.To, bound); {
		p, err := source(ctx, from, d.To)
		if err != nil || !p.Missing || r.policy.skips(from, p.Next) {
			return err == nil, err
		}
		from = p.Next
	}
	return d.To <= start, nil
}

// rewrite seals s and writes its replacement under temporary names. source combines the segment with other replicas.
func (r *repair) rewrite(ctx context.Context, s *segment, policy RepairPolicy, recopy bool, source func(own Source) Source) (*mended, error) {
	if err := s.checkRoom(2 * s.size.Load()); err != nil {
		return nil, err
	}
	m := &mended{policy: policy, pub: r.log.pub, offset: s.base}
	if err := r.log.maintain(func(mt maintainer) error { return mt.pruner.beginRepair(s, m) }); err != nil {
		return nil, err
	}
	if err := m.chooseStart(recopy); err != nil {
		return nil, err
	}
	m.own = r.log.pub.ownCopy(s, m.end)
	defer m.own.release()
	if err := m.write(ctx, source(m.own.piece)); err != nil {
		return nil, errors.Join(err, m.discard())
	}
	return m, nil
}

func (r *repair) install(m *mended) error {
	err := r.log.maintain(func(mt maintainer) error { return mt.pruner.installRepair(m) })
	r.changed = r.changed || err == nil
	return errors.Join(err, m.close())
}
