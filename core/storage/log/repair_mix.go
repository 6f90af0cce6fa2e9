package log

import (
	"context"

	"github.com/quorate/quorate/protocol/record"
)

// A mixer decides which pieces of other replicas may replace damage in a compacted log.
//
// Replicas compact at different times. A copy that has removed a tombstone or marker must not follow one that still
// has its records: the key would come back, or the transaction would never end. So wherever records are missing, all
// that comes earlier must have been compacted at least up to there.
type mixer struct {
	log    *Log
	policy RepairPolicy

	surveyed  bool
	clean     int64 // the log is compacted up to here
	compacted int64 // at least clean; the log has every record from here on
	plain     int64 // no transaction begins before this offset
	ahead     int64 // another replica is compacted up to here, beyond the log's end; or 0

	refused int64 // the end of the last offsets that another replica has, but only in a form that does not fit
	forced  bool  // an operator has accepted such a piece
}

// piece is a Source.
func (x *mixer) piece(ctx context.Context, from, to int64) (Piece, error) {
	var misfit *Piece
	next := to
	for _, other := range x.policy.Others {
		p, err := other(ctx, from, to)
		if err != nil {
			return p, err
		}
		next = min(next, p.Next)
		if p.Missing {
			continue
		}
		if err := x.survey(ctx, from, to); err != nil || x.admit(from, p) {
			return p, err
		}
		misfit = &p
	}
	x.plain = min(x.plain, from)
	switch {
	case misfit == nil:
	case x.policy.skips(from, min(misfit.Next, to)):
		x.forced, x.clean = true, 0
		x.compacted = max(x.compacted, shapeOf(from, *misfit).compacted)
		return *misfit, nil
	case next < to && x.policy.skips(from, next): // reported as missing, these offsets would be blanked
		return x.piece(ctx, from, next)
	default:
		x.refused = max(x.refused, next)
	}
	return Piece{Next: next, Missing: true}, nil
}

// admit reports whether a piece fits, and if so counts it as part of the log.
func (x *mixer) admit(from int64, p Piece) bool {
	s, early := shapeOf(from, p), from < x.compacted
	if s.compacted > x.clean || early && p.Clean < x.compacted || p.Clean < x.ahead {
		return false
	}
	// When a marker goes depends on more than these offsets, so among transactions both must have kept the same.
	if (s.compacted > x.plain || early && s.plain != none) && !x.sameSize(from, p) {
		return false
	}
	x.plain = min(x.plain, s.plain)
	return true
}

// sameSize reports whether p is exactly as large as the damage that begins with it.
func (x *mixer) sameSize(from int64, p Piece) bool {
	for _, d := range x.log.Damage() {
		if d.From == from {
			return d.Bytes == int64(len(p.Batches)) && d.Bytes > record.HeaderSize // see the filler in mended.lack
		}
	}
	return false
}

// lookAhead asks the other replicas how far they have compacted, which comes with any piece. What a follower has yet to
// fetch is as much a part of its log as what it has.
func (x *mixer) lookAhead(ctx context.Context, from, to int64) error {
	if !x.policy.CatchingUp {
		return nil
	}
	end := x.log.End()
	for _, other := range x.policy.Others {
		p, err := other(ctx, from, to)
		if err != nil {
			return err
		}
		if p.Clean > end {
			x.ahead = max(x.ahead, p.Clean)
		}
	}
	return nil
}

// survey reads the log once. The checkpoint is not enough, because a follower also copies its leader's gaps. The offsets
// [from, to) are damaged.
func (x *mixer) survey(ctx context.Context, from, to int64) error {
	if x.surveyed {
		return nil
	}
	if err := x.lookAhead(ctx, from, to); err != nil { // first, because the log grows meanwhile
		return err
	}
	e, err := x.log.edition()
	if err != nil {
		return err
	}
	own := shape{compacted: e.clean, plain: none}
	end := x.log.End()
	if segments := x.log.pub.view.Load().segments; x.log.Gaps() {
		for i, s := range segments {
			if err := own.addSegment(ctx, x.log.pub.walk(s, segmentEnd(segments, i, end))); err != nil {
				return err
			}
		}
	}
	x.surveyed, x.clean, x.compacted, x.plain = true, e.clean, own.compacted, min(x.plain, own.plain)
	return nil
}

// shape summarizes a run of batches.
type shape struct {
	compacted int64 // the offset after the last one that may lack its record, or 0
	plain     int64 // the first offset that belongs to a transaction, or none
}

func shapeOf(from int64, p Piece) shape {
	s := shape{plain: none}
	for b, err := range record.Split(p.Batches) {
		if err != nil || len(b) == 0 {
			break // an empty piece; CheckPiece has refused all others
		}
		s.add(from, b)
		from = b.LastOffset() + 1
	}
	if from < p.Next {
		s.compacted = p.Next
	}
	return s
}

// add includes the header of the first batch at or after offset from.
func (s *shape) add(from int64, b record.Batch) {
	switch {
	case b.Count() <= b.LastOffsetDelta():
		s.compacted = max(s.compacted, b.LastOffset()+1)
	case b.BaseOffset() > from:
		s.compacted = max(s.compacted, b.BaseOffset())
	}
	if b.IsTransactional() {
		s.plain = min(s.plain, b.BaseOffset())
	}
}

// addSegment includes the intact batches of a walk, and releases it.
func (s *shape) addSegment(ctx context.Context, w walk) error {
	defer w.release()
	from := w.offset
	return w.each(from, func(st stride) (bool, error) {
		if st.damage == nil {
			s.add(from, st.batch)
		} else if len(w.known) == 0 || w.known[0] != *st.damage {
			s.plain = min(s.plain, from) // this repair will not see what belongs there
		}
		from = w.offset
		return true, context.Cause(ctx)
	})
}
