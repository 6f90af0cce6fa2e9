package log

import (
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/protocol/record"
)

// A Piece is what one copy of a log holds from some offset up to Next. Pieces are addressed by offsets, because
// replicas roll and compact their segments independently.
type Piece struct {
	Batches []byte // may be empty if compaction has removed them
	Next    int64
	Epoch   int32 // the leader epoch of the offset before Next
	Missing bool  // the copy cannot tell what belongs there

	Clean      int64 // the copy is compacted up to this offset
	Generation int64 // changes whenever the copy removes or replaces records other than its first ones
}

// edition is the state of a log that a Piece reports.
type edition struct{ clean, generation int64 }

func (l *Log) edition() (e edition, err error) {
	err = l.maintain(func(m maintainer) error {
		e = edition{m.syncer.checkpoint.Clean, m.pruner.generation}
		return nil
	})
	return e, err
}

// pieceBytes is the size at which a Piece ends.
const pieceBytes = 1 << 20

// Piece returns the first piece of the offsets [from, to), for another replica's Repair.
func (l *Log) Piece(from, to int64) (p Piece, err error) {
	err = l.reader.stable(func(v *view) error {
		e, err := l.edition() // of v, because stable repeats the call if the view changes
		if err != nil {
			return err
		}
		p = Piece{Next: to, Missing: true, Clean: e.clean, Generation: e.generation}
		if from < l.Start() {
			p.Next = min(to, l.Start())
			return nil
		}
		upTo := min(to, l.End())
		if from >= upTo {
			return nil
		}
		found, err := l.reader.collect(v, request{from, upTo, pieceBytes, true}, &p.Batches)
		p.Next = found.end
		if errors.Is(err, ErrDamaged) {
			return nil
		}
		p.Epoch, p.Missing = l.EpochAt(p.Next-1), false
		return err
	})
	return p, err
}

// CheckPiece returns an error unless another replica's piece from an offset on is intact and has this log's history.
// Two logs with the same leader epoch at an offset have received the same records up to there.
func (l *Log) CheckPiece(from int64, p Piece) error {
	if own := l.EpochAt(p.Next - 1); p.Next <= from || own != p.Epoch && own >= 0 {
		return fmt.Errorf("offset %d has leader epoch %d there, and %d here", p.Next-1, p.Epoch, own)
	}
	if len(p.Batches) == 0 {
		return nil
	}
	for b, err := range record.Split(p.Batches) {
		if err != nil {
			return err
		}
		own := l.EpochAt(b.LastOffset())
		if b.Magic() != 2 || !b.CheckCRC() || b.LastOffset() < from || b.LastOffset() >= p.Next || own >= 0 && own != b.LeaderEpoch() {
			return fmt.Errorf("the batch with offsets %d to %d and leader epoch %d is damaged or out of place", b.BaseOffset(), b.LastOffset(), b.LeaderEpoch())
		}
		from = b.LastOffset() + 1
	}
	return nil
}

// ownCopy reads the segment under repair, one batch at a time and only forwards. It reads known damage again: a read
// error may have passed, and the page cache or an open descriptor may still have what the disk has lost.
type ownCopy struct {
	walk
	last stride
}

func (p *published) ownCopy(s *segment, bound int64) *ownCopy {
	c := &ownCopy{walk: p.walk(s, bound)}
	c.sc.HeadersOnly, c.known = false, nil
	return c
}

// piece is a Source. The batch is valid until the next call.
func (c *ownCopy) piece(ctx context.Context, from, to int64) (_ Piece, err error) {
	for c.offset <= from {
		if c.last, err = c.next(); err != nil {
			return Piece{}, err
		}
	}
	if c.last.damage != nil || c.last.batch.BaseOffset() >= to {
		return Piece{Next: min(to, c.offset), Missing: c.last.damage != nil}, nil
	}
	return Piece{Batches: c.last.batch, Next: c.offset}, context.Cause(ctx)
}
