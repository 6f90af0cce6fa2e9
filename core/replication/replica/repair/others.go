package repair

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
)

// PieceCall is the name of the call that Repairer.Serve answers.
const PieceCall = "repair.piece"

const (
	lane = "repair"
	// callTimeout bounds a call, so that a frozen replica does not hold up a repair from the others.
	callTimeout = 10 * time.Second
	// maxCompared is how many of its damaged ranges a leader asks a possible successor for.
	maxCompared = 8
)

// PieceRequest asks a replica for the first piece of the offsets [From, To).
type PieceRequest struct {
	ID       ID
	From, To int64
	// Committed is the caller's high watermark, which may be ahead of the replica's. The caller compares the histories.
	Committed int64
	Spare     string // see holder
}

// PieceResponse describes a log.Piece, whose batches are the call's bulk bytes.
type PieceResponse struct {
	Next        int64
	Epoch       int32
	Missing     bool
	Uncommitted bool  // it is missing only because neither replica knows it to be committed
	Damaged     bool  // the replica knows of damage anywhere in its log
	End         int64 // of its log
	Clean       int64
	Generation  int64
}

// Serve answers PieceCall, whatever this replica's role, and even if it is damaged elsewhere.
func (r *Repairer) Serve(_ context.Context, req PieceRequest) (PieceResponse, []byte, error) {
	own, ok := r.broker.Replica(req.ID)
	if req.Spare != "" {
		own, ok = r.spares.replica(req.Spare)
	}
	if !ok || own.ID != req.ID {
		return PieceResponse{}, nil, protocol.Errorf(protocol.ReplicaNotAvailable, "its replica is not open")
	}
	committed, to := max(own.Committed, req.Committed), req.To
	if req.From < committed {
		to = min(to, committed)
	}
	p, err := own.Log.Piece(req.From, to)
	resp := PieceResponse{
		Next: p.Next, Epoch: p.Epoch, Missing: p.Missing, Clean: p.Clean, Generation: p.Generation,
		Damaged: len(own.Log.Damage()) > 0, End: own.Log.End(),
	}
	if req.From >= committed && !p.Missing {
		resp.Missing, resp.Uncommitted, p.Batches = true, true, nil
	}
	return resp, p.Batches, err
}

// A holder has a copy of a partition.
type holder struct {
	broker int32
	spare  string // the name of a replica that was moved away, or "" for the current one
}

// others reads a partition's other replicas during one attempt to repair it.
type others struct {
	*shared
	own     Replica
	holders []holder // those in sync first; one that fails is dropped
	// inconclusive is why a replica might have records that it did not supply.
	inconclusive error
}

func (s *shared) othersOf(own Replica, spares []holder) *others {
	o := &others{shared: s, own: own}
	for _, id := range slices.Concat(own.InSync, own.Brokers) {
		if h := (holder{broker: id}); id != s.cfg.BrokerID && !slices.Contains(o.holders, h) {
			o.holders = append(o.holders, h)
		}
	}
	o.holders = append(o.holders, spares...)
	return o
}

// ask returns a holder's piece if it is missing or fits the own log.
func (o *others) ask(ctx context.Context, h holder, from, to int64) (p log.Piece, resp PieceResponse, ok bool) {
	if !slices.Contains(o.holders, h) {
		return p, resp, false
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	batches, err := o.broker.Call(ctx, h.broker, lane, PieceCall, PieceRequest{o.own.ID, from, to, o.own.Committed, h.spare}, &resp)
	p = log.Piece{Batches: batches, Next: resp.Next, Epoch: resp.Epoch, Missing: resp.Missing, Clean: resp.Clean, Generation: resp.Generation}
	if err == nil && (!p.Missing || p.Next <= from) {
		err = o.own.Log.CheckPiece(from, p)
	}
	if err != nil {
		o.inconclusive = fmt.Errorf("cannot copy from broker %d: %w", h.broker, err)
		o.holders = slices.DeleteFunc(slices.Clone(o.holders), func(other holder) bool { return other == h })
		return p, resp, false
	}
	if resp.Uncommitted {
		o.inconclusive = fmt.Errorf("broker %d has offset %d, but it is not committed yet", h.broker, from)
	}
	o.metrics.fetched.Add(float64(len(batches)))
	return p, resp, true
}

// sources returns a log.Source for each replica. One that fails lacks everything.
func (o *others) sources() (all []log.Source) {
	for _, h := range o.holders {
		all = append(all, func(ctx context.Context, from, to int64) (log.Piece, error) {
			p, _, ok := o.ask(ctx, h, from, to)
			if ok && !p.Missing {
				return p, nil
			}
			lack := log.Piece{Next: to, Missing: true}
			if ok {
				lack.Next, lack.Clean = min(to, p.Next), p.Clean
			}
			return lack, context.Cause(ctx)
		})
	}
	if o.own.Tiered != nil {
		all = append(all, o.fromStore)
	}
	return all
}

// fromStore is the log.Source of last resort. Like a replica, a store that fails lacks everything.
func (o *others) fromStore(ctx context.Context, from, to int64) (log.Piece, error) {
	if o.own.Tiered != nil {
		limited, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		p, err := o.own.Tiered(limited, from, to)
		if err == nil {
			o.metrics.fetched.Add(float64(len(p.Batches)))
			return p, nil
		}
		o.own.Tiered, o.inconclusive = nil, fmt.Errorf("cannot copy from the object store: %w", err)
	}
	return log.Piece{Next: to, Missing: true}, context.Cause(ctx)
}

// successor returns a replica in sync that would be a better leader: one without damage, or else one that has records
// which this one lacks. Asking makes it read them, so a leadership never passes between replicas with the same damage.
func (o *others) successor(ctx context.Context, damage []log.Damage) (best int32, found bool) {
	for _, h := range o.holders {
		if h.spare != "" || !slices.Contains(o.own.InSync, h.broker) {
			continue
		}
		for _, d := range slices.Backward(damage[max(0, len(damage)-maxCompared):]) {
			switch _, resp, ok := o.ask(ctx, h, d.From, d.To); {
			case !ok:
			// A follower that has not got past the damage never will, and nothing after it is committed.
			case !resp.Damaged, resp.End <= d.From:
				return h.broker, true
			case !found && (!resp.Missing || resp.Uncommitted):
				best, found = h.broker, true
			}
		}
	}
	return best, found
}
