package etcdraft

import (
	"context"
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/membership"
)

var _ consensus.LeadershipTransferer = (*group)(nil)

// TransferLeadership implements consensus.LeadershipTransferer. NoLeader selects the most
// up-to-date voter. Proposals are rejected during the transfer. If it fails, this replica
// remains leader unless another was elected.
func (g *group) TransferLeadership(ctx context.Context, to uint64) error {
	ctx, cancel := context.WithTimeout(ctx, 2*g.backend.timing.election)
	defer cancel()
	type answer struct {
		to, term uint64
		err      error
	}
	asked := make(chan answer, 1)
	g.inbox.call(func(l *loop) {
		chosen, err := l.node.transfer(to)
		asked <- answer{chosen, l.node.BasicStatus().GetTerm(), err}
	})
	var a answer
	select {
	case a = <-asked:
		if a.err != nil || a.to == g.link.self {
			return a.err
		}
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", consensus.ErrTimeout, ctx.Err())
	case <-g.ctx.Done():
		return consensus.ErrShuttingDown
	}
	return membership.AwaitTransfer(ctx, &g.view.leadership, g.ctx.Done(), a.term, a.to)
}

// transfer starts a leadership transfer and returns its target.
func (n *node) transfer(to uint64) (uint64, error) {
	status := n.Status()
	if status.RaftState != raft.StateLeader {
		return to, consensus.ErrNotLeader
	}
	if to == consensus.NoLeader {
		if to = n.successor(status); to == consensus.NoLeader {
			return to, fmt.Errorf("%w: no other voter answers", consensus.ErrNoQuorum)
		}
	}
	if p, ok := status.Progress[to]; !ok || p.IsLearner {
		return to, fmt.Errorf("%w: replica %d cannot lead", consensus.ErrInvalidArgument, to)
	}
	if under := status.LeadTransferee; under != raft.None && under != to {
		return to, fmt.Errorf("%w: to replica %d", consensus.ErrTransferPending, under)
	}
	if to != n.self {
		n.TransferLeader(to)
	}
	return to, nil
}

// successor returns the most up-to-date active voter according to the given leader status,
// or NoLeader.
func (n *node) successor(of raft.Status) uint64 {
	var to, match uint64
	for _, id := range n.history.current().Voters {
		p, ok := of.Progress[id]
		if ok && id != n.self && p.RecentActive && (to == consensus.NoLeader || p.Match > match) {
			to, match = id, p.Match
		}
	}
	return to
}

// handOver asks the best remaining voter to campaign after the leader has removed or
// demoted itself, which saves an election timeout.
func (n *node) handOver(before raft.Status) {
	if before.RaftState != raft.StateLeader || n.BasicStatus().RaftState == raft.StateLeader {
		return
	}
	to := n.successor(before)
	if to == consensus.NoLeader {
		return
	}
	n.log.Info("stepping down: no longer a voter", "successor", to)
	n.link.send(&raftpb.Message{
		Type: raftpb.MsgTimeoutNow.Enum(), From: new(n.self), To: new(to), Term: new(before.GetTerm()),
	})
}
