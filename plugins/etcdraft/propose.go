package etcdraft

import (
	"bytes"
	"errors"
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/consensus"
)

const (
	maxStepBytes   = 512 << 10 // proposals appended in one step
	maxStepEntries = 512
)

// Propose implements consensus.Group.
func (g *group) Propose(expectedTerm uint64, data []byte, done func(consensus.Result)) {
	if g.ctx.Err() != nil {
		g.answer(done, rejected(consensus.ErrShuttingDown))
		return
	}
	if err := g.inflight.Acquire(len(data)); err != nil {
		g.answer(done, rejected(err))
		return
	}
	marked := bytes.Join([][]byte{{proposalMark}, data}, nil) // unlike make, Join does not clear its buffer first
	p := proposal{term: expectedTerm, data: marked, done: func(r consensus.Result) {
		g.inflight.Release(len(data))
		g.answer(done, r)
	}}
	g.inbox.put(func(i *inboxItems) { i.proposals = append(i.proposals, p) })
	if g.ctx.Err() != nil { // the loop may have emptied the inbox for the last time
		g.inbox.refuseAll()
	}
}

func rejected(err error) consensus.Result {
	return consensus.Result{Outcome: consensus.Rejected, Err: err}
}

func unknown(err error) consensus.Result {
	return consensus.Result{Outcome: consensus.Unknown, Err: err}
}

func (g *group) answer(done func(consensus.Result), r consensus.Result) {
	g.outcomes.Add(r.Outcome)
	done(r)
}

// proposals tracks the proposals that raft has accepted until their outcome is known. It
// belongs to the loop.
type proposals struct {
	term uint64 // shared by all tracked proposals
	// fifo holds the proposals whose index is still unknown, in the order in which they
	// will appear in a Ready.
	fifo []proposal
	// waiting holds the appended proposals by index.
	waiting map[uint64]proposal
}

// step passes proposals to raft in ordered batches. If raft drops a batch, all later
// proposals are rejected too, because they would leave a gap.
func (p *proposals) step(n *node, ps []proposal) {
	for len(ps) > 0 {
		if why := n.refusal(ps[0]); why != nil {
			ps[0].done(rejected(why))
			ps = ps[1:]
			continue
		}
		size := stepSize(ps)
		if err := p.stepEntries(n, ps[:size]); err != nil {
			for _, refused := range ps {
				refused.done(rejected(err))
			}
			return
		}
		ps = ps[size:]
	}
}

func (p *proposals) stepEntries(n *node, ps []proposal) error {
	entries := make([]*raftpb.Entry, len(ps))
	for i := range ps {
		entries[i] = &raftpb.Entry{Data: ps[i].data}
	}
	err := n.Step(&raftpb.Message{Type: raftpb.MsgProp.Enum(), From: new(n.self), Entries: entries})
	if errors.Is(err, raft.ErrProposalDropped) {
		// The only remaining cause is too many uncommitted bytes.
		return fmt.Errorf("%w: %w", consensus.ErrOverloaded, err)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", consensus.ErrNotLeader, err)
	}
	p.term = ps[0].term
	p.fifo = append(p.fifo, ps...)
	return nil
}

// refusal returns the reason p cannot be appended, or nil.
func (n *node) refusal(p proposal) error {
	status := n.BasicStatus()
	switch {
	case status.RaftState != raft.StateLeader:
		return consensus.ErrNotLeader
	case status.GetTerm() != p.term:
		return fmt.Errorf("%w: %d", consensus.ErrTermMismatch, status.GetTerm())
	case n.readyAt(status) == 0:
		return consensus.ErrLeaderNotReady
	case status.LeadTransferee != raft.None:
		return consensus.ErrTransferPending
	}
	return nil
}

// stepSize returns how many leading proposals share a term and fit into one step.
func stepSize(ps []proposal) int {
	n, size := 0, 0
	for n < len(ps) && n < maxStepEntries && ps[n].term == ps[0].term {
		if size += len(ps[n].data); n > 0 && size > maxStepBytes {
			break
		}
		n++
	}
	return n
}

// locate finds the indexes of the proposals in entries that are being appended.
// In the term in which this replica leads, every proposal in its log is its own.
func (p *proposals) locate(entries []*raftpb.Entry) {
	for _, e := range entries {
		if len(p.fifo) == 0 {
			return
		}
		if e.GetTerm() == p.term && isProposal(e.GetType(), e.GetData()) {
			p.waiting[e.GetIndex()] = p.fifo[0]
			p.fifo = p.fifo[1:]
		}
	}
}

// commit answers the proposal waiting at a committed entry's index. The outcome is
// unknown if the entry is from another term.
func (p *proposals) commit(e *raftpb.Entry) {
	waiting, ok := p.waiting[e.GetIndex()]
	if !ok {
		return
	}
	delete(p.waiting, e.GetIndex())
	if e.GetTerm() != waiting.term {
		waiting.done(unknown(consensus.ErrLeadershipLost))
		return
	}
	waiting.done(consensus.Result{Outcome: consensus.Committed, Index: e.GetIndex()})
}

// abandon reports an unknown outcome for every proposal, since the next leader may still
// commit it.
func (p *proposals) abandon(why error) {
	for _, f := range p.fifo {
		f.done(unknown(why))
	}
	for _, w := range p.waiting {
		w.done(unknown(why))
	}
	p.fifo = nil
	clear(p.waiting)
}
