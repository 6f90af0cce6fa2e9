package loglet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/consensus"
)

// A Sink receives the batches in a loglet's log, in order. It must not retain them.
type Sink func(slot uint32, batches []byte) error

// Salvage passes on every batch in a stopped member's log. A member alone cannot tell which of its last entries are
// committed, so all of them count.
func Salvage(remains consensus.Remains, sink Sink) error {
	r := batchReader{sink: sink}
	if err := r.skipTo(readSnapshot(remains.Snapshot())); err != nil {
		return err
	}
	for {
		entries, err := remains.Read(r.index + 1)
		if err != nil {
			return fmt.Errorf("read entry %d: %w", r.index+1, err)
		}
		if len(entries) == 0 {
			return nil
		}
		if err := r.read(entries); err != nil {
			return err
		}
	}
}

// maxDrain bounds the reading of one group that has a leader.
const maxDrain = 5 * time.Minute

// ErrNoLeader is returned by Drain if it could pass on only what the member itself knows to be committed.
var ErrNoLeader = errors.New("its members have elected no leader")

// Drain is like Salvage for a backend that is not a consensus.Salvager. A majority of the members must have opened the
// group, and elect a leader by the deadline. Drain returns once it has passed on all that earlier leaders have committed.
func Drain(ctx context.Context, backend Backend, g consensus.GroupID, deadline time.Time, sink Sink) error {
	r := batchReader{sink: sink}
	if err := r.skipTo(readSnapshot(backend.Snapshot(ctx, g))); err != nil {
		return err
	}
	lead, changed := backend.LeaderFor(g)
	for lead.Leader == consensus.NoLeader {
		select {
		case <-changed:
			lead, changed = backend.LeaderFor(g)
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Until(deadline)):
			status, err := backend.Status(ctx, g)
			if committed := min(status.CommitIndex, status.LastIndex); err == nil && committed > r.index {
				err = r.follow(ctx, backend, g, func() bool { return r.index >= committed })
			}
			return cmp.Or(err, ErrNoLeader)
		}
	}
	return r.follow(ctx, backend, g, func() bool { return r.gate.Term >= lead.Term })
}

// follow reads the entries that a backend delivers, until done reports true.
func (r *batchReader) follow(ctx context.Context, backend Backend, g consensus.GroupID, done func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, maxDrain)
	defer cancel()
	drained := errors.New("drained")
	err := backend.Subscribe(ctx, g, r.index+1, func(b consensus.Batch) error {
		if err := r.read(b.Entries); err != nil {
			return damaged{err}
		}
		if !done() {
			return nil
		}
		return drained
	})
	if errors.Is(err, drained) {
		return nil
	}
	return err
}

// batchReader extracts the batches from a loglet's entries. Unlike a machine, it needs no metadata.
type batchReader struct {
	position
	sink  Sink
	parts []byte
}

// skipTo takes the result of readSnapshot.
func (r *batchReader) skipTo(snap snapshot, err error) error {
	r.position = snap.position
	return err
}

func (r *batchReader) read(entries []consensus.Entry) error {
	for _, e := range entries {
		if e.Index != r.index+1 {
			return fmt.Errorf("entry %d follows entry %d", e.Index, r.index)
		}
		if err := r.readEntry(e); err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
	}
	return nil
}

func (r *batchReader) readEntry(e consensus.Entry) error {
	next, _, ops, err := r.admit(e)
	if err != nil {
		return err
	}
	if next.gate.Term > r.gate.Term {
		r.parts = nil
	}
	r.position = next
	for len(ops) > 0 && err == nil {
		var o op
		switch o, ops, err = nextOp(ops); {
		case err != nil:
		case len(r.parts)+len(o.data) > maxRunBytes:
			err = fmt.Errorf("batches of more than %d bytes", maxRunBytes)
		case o.kind == opPart:
			r.parts = append(r.parts, o.data...)
		case o.kind == opAppend:
			r.parts = append(r.parts, o.data...)
			err = r.sink(o.slot, r.parts)
			r.parts = r.parts[:0]
		}
	}
	return err
}
