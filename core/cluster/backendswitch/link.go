package backendswitch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/sleep"
)

// retryPause is the time between attempts to use a backend that is busy or restarting.
const retryPause = 20 * time.Millisecond

// errNoOrigin is returned by a replica that has not yet received the start of its log.
var errNoOrigin = fmt.Errorf("%w: this replica has not yet received the start of the metadata log", consensus.ErrUnavailable)

// link is one real log with the chain's indexes and terms. It has no leader until its origin is known.
type link struct {
	consensus.Client // the real log
	Generation
	origin atomic.Pointer[origin]
}

func newLink(g Generation, backend consensus.Client) *link {
	k := &link{Client: backend, Generation: g}
	if g.Number == 0 {
		k.origin.Store(&origin{})
	}
	return k
}

// Successor shows the running log of a generation after the first with the chain's indexes and terms, so that a
// metadata.Loader can follow it.
func Successor(backend consensus.Client) consensus.Client { return &link{Client: backend} }

// locate returns the origin, from the log's snapshot or else its preamble. It waits until the log has begun, and
// meanwhile calls seen, if set, with the progress.
func (k *link) locate(ctx context.Context, seen func(preamble)) (origin, error) {
	for k.origin.Load() == nil {
		o, err := k.readOrigin(ctx, seen)
		switch {
		case err == nil:
			k.origin.CompareAndSwap(nil, &o)
		case !errors.Is(err, consensus.ErrUnavailable) && !errors.Is(err, consensus.ErrTimeout):
			return o, err
		case !sleep.For(ctx, retryPause):
			return o, ctx.Err()
		}
	}
	return *k.origin.Load(), nil
}

func (k *link) readOrigin(ctx context.Context, seen func(preamble)) (origin, error) {
	stored, content, err := k.Client.Snapshot(ctx, consensus.Metadata)
	if errors.Is(err, consensus.ErrNoSnapshot) {
		p, err := k.readPreamble(ctx, seen)
		return p.origin, err
	}
	if err != nil {
		return origin{}, err
	}
	return originOf(stored, content)
}

// readPreamble follows the real log from its start up to begin.
func (k *link) readPreamble(ctx context.Context, seen func(preamble)) (preamble, error) {
	var p preamble
	err := k.Client.Subscribe(ctx, consensus.Metadata, 1, func(b consensus.Batch) error {
		if err := p.read(b.Entries); err != nil {
			return err
		}
		if p.begun {
			return io.EOF
		}
		if seen != nil {
			seen(p)
		}
		return nil
	})
	switch {
	case p.begun:
		return p, nil
	case errors.Is(err, consensus.ErrCompacted):
		return p, fmt.Errorf("%w: a snapshot is replacing the start of the log", consensus.ErrUnavailable)
	default:
		return p, err
	}
}

// LeaderFor implements consensus.Client. The channel does not signal that the origin has become known.
func (k *link) LeaderFor(g consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	l, changed := k.Client.LeaderFor(g)
	if o := k.origin.Load(); o != nil {
		return o.leadership(l), changed
	}
	return leaderless(l, 0), changed
}

// Propose implements consensus.Client.
func (k *link) Propose(ctx context.Context, p consensus.Proposal) consensus.Result {
	o := k.origin.Load()
	if o == nil {
		return consensus.Result{Outcome: consensus.Rejected, Err: errNoOrigin}
	}
	p, err := o.proposal(p)
	if err != nil {
		return consensus.Result{Outcome: consensus.Rejected, Err: err}
	}
	r := k.Client.Propose(ctx, p)
	r.Index = o.position(r.Index)
	return r
}

// Subscribe implements consensus.Client. The entries of earlier generations count as compacted.
func (k *link) Subscribe(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	o, err := k.locate(ctx, nil)
	if err != nil {
		return err
	}
	if from <= o.index && o.index > 0 {
		return consensus.ErrCompacted
	}
	return k.Client.Subscribe(ctx, g, from-o.index, func(b consensus.Batch) error {
		return handle(consensus.Batch{Entries: o.entries(b.Entries), Commit: o.index + b.Commit})
	})
}

// ReadIndex implements consensus.Client.
func (k *link) ReadIndex(ctx context.Context, g consensus.GroupID) (index, term uint64, err error) {
	o := k.origin.Load()
	if o == nil {
		return 0, 0, errNoOrigin
	}
	if index, term, err = k.Client.ReadIndex(ctx, g); err != nil {
		return 0, 0, err
	}
	return o.index + index, o.term + term, nil
}

// SaveSnapshot implements consensus.Client. It refuses an image from before begin, so that a snapshot in a real
// log proves that the log has taken over.
func (k *link) SaveSnapshot(ctx context.Context, g consensus.GroupID, m consensus.SnapshotMeta, r io.Reader) error {
	o := k.origin.Load()
	if o == nil {
		return errNoOrigin
	}
	if m.Index < o.index+o.first {
		return consensus.ErrSnapshotStale
	}
	m.Index, m.Term = m.Index-o.index, m.Term-o.term
	return k.Client.SaveSnapshot(ctx, g, m, r)
}

// Snapshot implements consensus.Client. Until the backend has a snapshot, it returns the copy in the preamble.
func (k *link) Snapshot(ctx context.Context, g consensus.GroupID) (consensus.SnapshotMeta, io.ReadCloser, error) {
	o, err := k.locate(ctx, nil)
	if err != nil {
		return consensus.SnapshotMeta{}, nil, err
	}
	m, content, err := k.Client.Snapshot(ctx, g)
	if o.index == 0 || !errors.Is(err, consensus.ErrNoSnapshot) {
		return o.snapshot(m), content, err
	}
	p, err := k.readPreamble(ctx, nil)
	if err != nil {
		return m, nil, err
	}
	m, image, err := p.snapshot()
	return m, io.NopCloser(bytes.NewReader(image)), err
}

// SnapshotWanted implements consensus.Client.
func (k *link) SnapshotWanted(g consensus.GroupID) (uint64, <-chan struct{}) {
	wanted, changed := k.Client.SnapshotWanted(g)
	o := k.origin.Load()
	if o == nil || wanted == 0 {
		return 0, changed
	}
	return o.index + max(wanted, o.first), changed
}

// Members implements consensus.Client. The config index is converted, so that one from an earlier generation
// never matches.
func (k *link) Members(ctx context.Context, g consensus.GroupID) (consensus.Membership, error) {
	m, err := k.Client.Members(ctx, g)
	if o := k.origin.Load(); o != nil {
		m.ConfigIndex += o.index
	}
	return m, err
}

// Status implements consensus.Client.
func (k *link) Status(ctx context.Context, g consensus.GroupID) (consensus.Status, error) {
	s, err := k.Client.Status(ctx, g)
	if o := k.origin.Load(); o != nil {
		return o.status(s), err
	}
	return consensus.Status{Leadership: leaderless(s.Leadership, 0)}, err
}

// ChangeMembers implements consensus.Client.
func (k *link) ChangeMembers(ctx context.Context, g consensus.GroupID, expectConfigIndex uint64, changes []consensus.Change) (consensus.Membership, error) {
	o := k.origin.Load()
	if o == nil {
		return consensus.Membership{}, errNoOrigin
	}
	if expectConfigIndex < o.index {
		return consensus.Membership{}, consensus.ErrStaleConfig
	}
	m, err := k.Client.ChangeMembers(ctx, g, expectConfigIndex-o.index, changes)
	m.ConfigIndex += o.index
	return m, err
}
