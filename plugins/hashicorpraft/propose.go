package hashicorpraft

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/metrics"
	"github.com/quorate/quorate/consensus/sdk/queue"
)

// Propose implements consensus.Group. The library checks leadership again, but not the
// term. If this replica loses and regains leadership between submit's check and the
// append, the entry gets a different term and is void (rule P1).
func (g *group) Propose(expectedTerm uint64, data []byte, done func(consensus.Result)) {
	err := g.canPropose(expectedTerm)
	if err == nil {
		err = g.proposer.enqueue(&proposal{term: expectedTerm, data: data, done: done})
	}
	if err != nil {
		g.proposer.outcomes.Add(consensus.Rejected)
		done(consensus.Result{Outcome: consensus.Rejected, Err: err})
	}
}

func (g *group) canPropose(term uint64) error {
	switch l, _ := g.leadership.get(); {
	case g.leadership.closed.Load():
		return consensus.ErrShuttingDown
	case g.store.failed.Load() != nil:
		return *g.store.failed.Load()
	case l.Role != consensus.Leader && l.Role != consensus.LeaderReady:
		return consensus.ErrNotLeader
	case l.Term != term:
		return fmt.Errorf("%w: the term is %d, not %d", consensus.ErrTermMismatch, l.Term, term)
	case l.Role == consensus.Leader:
		return consensus.ErrLeaderNotReady
	}
	return nil
}

type proposal struct {
	term   uint64
	data   []byte
	done   func(consensus.Result)
	future raft.ApplyFuture // set by submit
}

// result waits for the library. Only errors raised before the append mean Rejected; after
// any other error, the entry may still be committed.
func (p *proposal) result() consensus.Result {
	err := p.future.Error()
	switch {
	case err == nil && p.future.Response() == any(p.term):
		return consensus.Result{Outcome: consensus.Committed, Index: p.future.Index()}
	case err == nil:
		return consensus.Result{Err: fmt.Errorf("%w: it was appended in another term", consensus.ErrLeadershipLost)}
	case errors.Is(err, raft.ErrNotLeader):
		return consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrNotLeader}
	case errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrTransferPending}
	case errors.Is(err, raft.ErrEnqueueTimeout):
		return consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrOverloaded}
	case errors.Is(err, raft.ErrRaftShutdown):
		return consensus.Result{Err: fmt.Errorf("%w: %w", consensus.ErrUnavailable, err)}
	case errors.Is(err, consensus.ErrStorageFailed):
		return consensus.Result{Err: err}
	default:
		return consensus.Result{Err: fmt.Errorf("%w: %w", consensus.ErrLeadershipLost, err)}
	}
}

// proposer passes proposals to the library in order and answers each exactly once.
type proposer struct {
	budget    *queue.Budget
	queue     *queue.Queue[*proposal]
	submitted chan *proposal // has room for the whole budget
	completed chan struct{}  // closed when complete returns
	outcomes  metrics.Outcomes

	mu       sync.Mutex
	inflight map[*proposal]struct{}
	drained  chan struct{} // non-nil while paused; closed once inflight is empty
}

func newProposer() *proposer {
	size := int(limits.MaxInflightProposals)
	return &proposer{
		budget: queue.NewBudget(limits), queue: queue.New[*proposal](size),
		submitted: make(chan *proposal, size), completed: make(chan struct{}), inflight: map[*proposal]struct{}{},
	}
}

func (r *proposer) enqueue(p *proposal) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.drained != nil {
		return consensus.ErrTransferPending
	}
	if err := r.budget.Acquire(len(p.data)); err != nil {
		return err
	}
	if err := r.queue.Put(p); err != nil {
		r.budget.Release(len(p.data))
		return err
	}
	r.inflight[p] = struct{}{}
	return nil
}

// submit passes proposals to the library until the queue is closed.
func (r *proposer) submit(node *raft.Raft) {
	defer close(r.submitted)
	r.queue.Run(func(batch []*proposal) {
		for _, p := range batch {
			if node.State() != raft.Leader || node.CurrentTerm() != p.term {
				r.answer(p, consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrNotLeader})
				continue
			}
			p.future = node.Apply(p.data, 0)
			r.submitted <- p
		}
	})
}

// complete answers proposals in log order.
func (r *proposer) complete() {
	defer close(r.completed)
	for p := range r.submitted {
		r.answer(p, p.result())
	}
}

// abandon reports an unknown outcome for the proposals that the library left unanswered
// when it shut down.
func (r *proposer) abandon() {
	r.mu.Lock()
	left := slices.Collect(maps.Keys(r.inflight))
	r.mu.Unlock()
	for _, p := range left {
		r.answer(p, consensus.Result{Err: consensus.ErrUnavailable})
	}
}

// answer reports p's result, unless p has been answered already.
func (r *proposer) answer(p *proposal, result consensus.Result) {
	r.mu.Lock()
	_, first := r.inflight[p]
	delete(r.inflight, p)
	if first && len(r.inflight) == 0 && r.drained != nil {
		close(r.drained)
	}
	r.mu.Unlock()
	if first {
		r.budget.Release(len(p.data))
		r.outcomes.Add(result.Outcome)
		p.done(result)
	}
}

// pause rejects new proposals until resume is called. The channel is closed once every
// earlier proposal has an outcome.
func (r *proposer) pause() (drained <-chan struct{}, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.drained != nil {
		return nil, consensus.ErrTransferPending
	}
	r.drained = make(chan struct{})
	if len(r.inflight) == 0 {
		close(r.drained)
	}
	return r.drained, nil
}

func (r *proposer) resume() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drained = nil
}
