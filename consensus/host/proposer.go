package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensuspb"
	"github.com/quorate/quorate/consensus/internal/wire"
)

// proposer sends one session's proposals over its stream and matches the responses. Its memory is bounded by the
// plugin's window.
type proposer struct {
	badDisk atomic.Bool // a proposal was answered with STORAGE_FAILED

	maxProposalBytes uint64
	maxProposals     int
	maxBytes         uint64
	commits          *latency
	groups           groupTable
	wake             chan struct{} // cap 1: there are unsent proposals

	mu      sync.Mutex
	closed  bool
	lanes   map[consensus.GroupID]*lane // the groups that have proposals in the window
	turns   []*lane                     // those with unsent proposals, in the order of their next turn
	pending map[proposalKey]*pending
	bytes   uint64
}

// lane is one group's part of the window. Groups take turns on the stream, so that a quiet one does not wait for a
// busy one's backlog.
type lane struct {
	unsent    []*pending
	undecided int
}

type proposalKey struct {
	group          consensus.GroupID
	term, sequence uint64
}

type pending struct {
	proposal consensus.Proposal
	since    time.Time
	sent     bool                  // may have left this process
	result   chan consensus.Result // cap 1
}

func newProposer(w *consensuspb.Window, l consensus.Limits, commits *latency, groups groupTable) *proposer {
	return &proposer{
		commits:          commits,
		groups:           groups,
		maxProposalBytes: l.MaxProposalBytes,
		maxProposals:     int(w.GetMaxInflightProposals()),
		maxBytes:         w.GetMaxInflightBytes(),
		wake:             make(chan struct{}, 1),
		lanes:            make(map[consensus.GroupID]*lane),
		pending:          make(map[proposalKey]*pending),
	}
}

// propose queues p and waits for its outcome.
func (p *proposer) propose(ctx context.Context, proposal consensus.Proposal) consensus.Result {
	e, err := p.enqueue(proposal)
	if err != nil {
		return consensus.Result{Outcome: consensus.Rejected, Err: err}
	}
	select {
	case r := <-e.result:
		return r
	case <-ctx.Done():
		// The proposal stays in the window until the plugin answers; the answer is
		// discarded.
		return consensus.Result{Outcome: consensus.Unknown, Err: fmt.Errorf("%w: %w", consensus.ErrTimeout, ctx.Err())}
	}
}

func (p *proposer) enqueue(proposal consensus.Proposal) (*pending, error) {
	key := proposalKey{proposal.Group, proposal.Term, proposal.Sequence}
	size := uint64(len(proposal.Data))
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.closed:
		return nil, consensus.ErrUnavailable
	case p.maxProposalBytes > 0 && size > p.maxProposalBytes:
		return nil, fmt.Errorf("%w: %d bytes, the limit is %d", consensus.ErrTooLarge, size, p.maxProposalBytes)
	case p.pending[key] != nil:
		return nil, fmt.Errorf("%w: it is already in flight", consensus.ErrOutOfSequence)
	case !p.hasRoom(proposal.Group, size):
		return nil, consensus.ErrOverloaded
	}
	e := &pending{proposal: proposal, since: time.Now(), result: make(chan consensus.Result, 1)}
	p.pending[key] = e
	p.bytes += size
	l := p.lanes[proposal.Group]
	if l == nil {
		l = &lane{}
		p.lanes[proposal.Group] = l
	}
	if len(l.unsent) == 0 {
		p.turns = append(p.turns, l)
	}
	l.unsent, l.undecided = append(l.unsent, e), l.undecided+1
	select {
	case p.wake <- struct{}{}:
	default:
	}
	return e, nil
}

// hasRoom reports whether a proposal fits into the window. If there are several groups, the last quarter is kept for
// those with nothing in flight. The caller holds mu.
func (p *proposer) hasRoom(group consensus.GroupID, size uint64) bool {
	proposals, bytes := p.maxProposals, p.maxBytes
	if p.lanes[group] != nil && len(p.groups.all()) > 1 {
		proposals, bytes = proposals-proposals/4, bytes-bytes/4
	}
	return len(p.pending) < proposals && p.bytes+size <= bytes
}

// send is the only goroutine that writes to the stream.
func (p *proposer) send(ctx context.Context, stream consensuspb.Consensus_ProposeClient) error {
	for {
		select {
		case <-p.wake:
		case <-ctx.Done():
			return ctx.Err()
		}
		for e := p.next(); e != nil; e = p.next() {
			err := stream.Send(wire.ProposalToProto(e.proposal))
			if errors.Is(err, io.EOF) {
				<-ctx.Done() // the stream has ended: receive gets the error and ends the session
				return ctx.Err()
			}
			if err != nil {
				return fmt.Errorf("send proposal: %w", err)
			}
		}
	}
}

// next takes the oldest proposal of the group whose turn it is; from now on it may have been sent.
func (p *proposer) next() *pending {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.turns) == 0 {
		return nil
	}
	l := p.turns[0]
	e := l.unsent[0]
	l.unsent[0] = nil
	if p.turns, l.unsent = p.turns[1:], l.unsent[1:]; len(l.unsent) > 0 {
		p.turns = append(p.turns, l)
	}
	e.sent = true
	return e
}

// receive is the only goroutine that reads from the stream.
func (p *proposer) receive(stream consensuspb.Consensus_ProposeClient) error {
	for received := 1; ; received++ { // the first response announced the window
		resp, err := stream.Recv()
		if err != nil {
			return streamEnded("Propose", received, err)
		}
		outcome := resp.GetOutcome()
		if outcome == nil {
			continue // an append notification; only the outcome matters here
		}
		r := wire.ResultFromProto(outcome)
		if r.Outcome != consensus.Committed && r.Err == nil {
			r.Err = errors.New("the backend gave no reason")
		}
		if errors.Is(r.Err, consensus.ErrStorageFailed) {
			p.badDisk.Store(true)
		}
		p.decide(proposalKey{consensus.GroupID(resp.GetGroupId()), resp.GetTerm(), resp.GetSequence()}, r)
	}
}

func (p *proposer) decide(key proposalKey, r consensus.Result) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e := p.pending[key]
	if e == nil || !e.sent { // the plugin has answered a proposal that it does not have
		return
	}
	delete(p.pending, key)
	l := p.lanes[key.group]
	l.undecided--
	if l.undecided == 0 {
		delete(p.lanes, key.group)
	}
	p.bytes -= uint64(len(e.proposal.Data))
	if r.Outcome == consensus.Committed {
		p.commits.record(time.Since(e.since))
	}
	e.result <- r
}

// close resolves all pending proposals: unsent ones are rejected, the rest are unknown.
// Later proposals are rejected.
func (p *proposer) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closed = true
	for key, e := range p.pending {
		r := consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrUnavailable}
		if e.sent {
			r.Outcome = consensus.Unknown
		}
		e.result <- r
		delete(p.pending, key)
	}
	p.turns, p.lanes = nil, nil
}
