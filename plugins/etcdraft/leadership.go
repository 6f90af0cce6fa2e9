package etcdraft

import (
	"go.etcd.io/raft/v3"

	"github.com/quorate/quorate/consensus"
)

// publish updates the leadership that the host sees. It withholds a term that is not yet
// durable, because a crash could roll it back.
func (l *loop) publish() {
	status := l.node.BasicStatus()
	leads := status.RaftState == raft.StateLeader
	if !leads || l.proposals.term != status.GetTerm() {
		l.proposals.abandon(consensus.ErrLeadershipLost)
	}
	if c := l.members.pending; c != nil && (!leads || c.term != status.GetTerm()) {
		l.members.abandon(consensus.ErrLeadershipLost)
	}
	last, _ := l.view.leadership.Get()
	next := consensus.Leadership{Term: status.GetTerm(), Leader: status.Lead, Role: l.role(status)}
	if next.Role == consensus.LeaderReady {
		next.ReadyIndex = l.node.readyAt(status)
	}
	if status.GetTerm() > l.node.durableTerm {
		next = consensus.Leadership{Term: max(l.node.durableTerm, last.Term), Role: l.removal.passiveRole(l.node)}
	}
	if next == last {
		return
	}
	if next.Leader != last.Leader || next.Term != last.Term {
		l.view.leaderChanges.Add(1)
		l.node.log.Info("leadership", "term", next.Term, "leader", next.Leader, "role", next.Role.String())
	}
	l.view.leadership.Set(next)
}

func (l *loop) role(status raft.BasicStatus) consensus.Role {
	switch status.RaftState {
	case raft.StateLeader:
		if l.node.readyAt(status) != 0 {
			return consensus.LeaderReady
		}
		return consensus.Leader
	case raft.StateCandidate, raft.StatePreCandidate:
		if !l.removal.expelled(l.node) {
			return consensus.Candidate
		}
	}
	return l.removal.passiveRole(l.node)
}
