package host

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
)

// resubscribePause is how long a subscription waits before retrying on a live session.
const resubscribePause = 200 * time.Millisecond

// errBroken marks a delivery that a new stream can resume.
var errBroken = errors.New("the delivery was interrupted")

// errRenew ends a stream that has to be opened with another request.
var errRenew = errors.New("the subscription has changed")

// subscription is a position in a group's log that outlives sessions.
type subscription struct {
	group  consensus.GroupID
	state  *groupState // nil if the host has never opened the group
	next   uint64      // the index that must come next
	term   uint64      // term of the last entry
	handle func(consensus.Batch) error
	borrow bool
	lent   wire.Delivery // the last one with entries, if they are borrowed

	originals *originals // nil unless entries may be abridged
	missed    uint64     // the term of an abridged entry without an original, or 0; its entries must come whole
}

// Subscribe implements consensus.Client.
func (c *client) Subscribe(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	return c.subscribe(ctx, &subscription{group: g, next: from, handle: handle})
}

// SubscribeBorrowing is like Subscribe, but reuses the memory of the entries' data. A batch stays valid until handle
// has returned nil for the next batch that has entries.
func (c *client) SubscribeBorrowing(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	return c.subscribe(ctx, &subscription{group: g, next: from, handle: handle, borrow: true})
}

// SubscribeSharing is like SubscribeBorrowing, but an entry may be the very memory that was passed to Enqueue. That must
// not change until the entry has been handled, and never if it was enqueued twice.
func (c *client) SubscribeSharing(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	sub, o := &subscription{group: g, next: from, handle: handle, borrow: true}, &originals{}
	if state := c.groups.all()[g]; state != nil && state.originals.CompareAndSwap(nil, o) {
		defer state.originals.Store(nil)
		sub.originals = o
	}
	return c.subscribe(ctx, sub)
}

func (c *client) subscribe(ctx context.Context, sub *subscription) error {
	g := sub.group
	sub.state, _ = c.groups.get(g)
	for {
		var opened <-chan struct{}
		if sub.state != nil {
			_, opened = sub.state.opened.get()
		}
		s, err := c.await(ctx)
		if err != nil {
			return err
		}
		err = sub.deliver(ctx, s)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if errors.Is(err, errRenew) {
			continue
		}
		if !errors.Is(err, errBroken) {
			return err
		}
		c.log.Debug("delivery interrupted", "group", g, "next_index", sub.next, "error", err)
		select {
		case <-s.done:
		case <-opened:
		case <-time.After(resubscribePause):
		case <-ctx.Done():
		}
	}
}

// deliver reads one stream until it ends, and returns why.
func (sub *subscription) deliver(ctx context.Context, s *session) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.ctx, cancel)()
	req := &consensuspb.SubscribeRequest{GroupId: uint64(sub.group), FromIndex: sub.next}
	if sub.abridges() {
		req.AbridgeFromBytes = abridgeBytes
	}
	stream, err := s.rpc.Subscribe(ctx, req, wire.DeliveryCodec())
	if err != nil {
		return sub.streamError(err)
	}
	for {
		d, err := sub.receive(stream)
		if err != nil {
			return sub.streamError(err)
		}
		if m := d.Response.GetSnapshot(); m != nil {
			return fmt.Errorf("subscribe to group %d from %d: %w (the snapshot is at index %d)", sub.group, sub.next, consensus.ErrCompacted, m.GetIndex())
		}
		if err := sub.complete(d.Response.GetBatch().GetEntries()); err != nil {
			return err
		}
		batch := wire.BatchFromProto(d.Response.GetBatch())
		if err := sub.check(batch.Entries); err != nil {
			return err
		}
		if err := sub.handle(batch); err != nil {
			return err
		}
		if sub.borrow && len(batch.Entries) > 0 {
			sub.lent.Release()
			sub.lent = d
		}
		if sub.missed > 0 && sub.term > sub.missed {
			sub.missed = 0
			return errRenew
		}
	}
}

func (sub *subscription) abridges() bool { return sub.originals != nil && sub.missed == 0 }

// complete restores the abridged entries. If one differs from its proposal, the caller gets what the backend really has.
func (sub *subscription) complete(entries []*consensuspb.Entry) error {
	for _, e := range entries {
		if e.GetOmittedBytes() > 0 && !sub.abridges() {
			return fmt.Errorf("group %d: the backend has abridged entry %d, although abridge_from_bytes is 0", sub.group, e.GetIndex())
		}
		if sub.originals != nil && !sub.originals.complete(e) {
			sub.missed = max(e.GetTerm(), 1)
			return errRenew
		}
	}
	return nil
}

func (sub *subscription) receive(stream consensuspb.Consensus_SubscribeClient) (d wire.Delivery, err error) {
	if sub.borrow {
		err = stream.RecvMsg(&d)
	} else {
		d.Response, err = stream.Recv()
	}
	return d, err
}

// streamError passes on errors that the caller must handle, and treats the rest as a broken stream.
func (sub *subscription) streamError(err error) error {
	if s, _ := status.FromError(err); s.Code() == codes.ResourceExhausted && strings.Contains(s.Message(), "larger than max") {
		// gRPC has no other mark for it. Every new stream would fail on the same message.
		return fmt.Errorf("group %d: the delivery of entry %d exceeds the connection's limit: %w", sub.group, sub.next, err)
	}
	err = wire.FromStatus(err)
	if sub.state != nil && sub.state.kept.Load() && errors.Is(err, consensus.ErrGroupNotFound) {
		return fmt.Errorf("%w: %w", errBroken, err) // the group is being reopened
	}
	for _, lasting := range []error{
		consensus.ErrAheadOfLog, consensus.ErrCompacted, consensus.ErrGroupNotFound, consensus.ErrInvalidArgument,
	} {
		if errors.Is(err, lasting) {
			return err
		}
	}
	return fmt.Errorf("%w: %w", errBroken, err)
}

// check enforces rule D2 and advances the position. Delivery must stop if a backend leaves a gap.
func (sub *subscription) check(entries []consensus.Entry) error {
	for _, e := range entries {
		if e.Index != sub.next {
			return fmt.Errorf("group %d: the backend delivered entry %d where %d was expected", sub.group, e.Index, sub.next)
		}
		if e.Term < sub.term {
			return fmt.Errorf("group %d: entry %d has term %d after term %d was delivered", sub.group, e.Index, e.Term, sub.term)
		}
		sub.next, sub.term = e.Index+1, e.Term
	}
	return nil
}
