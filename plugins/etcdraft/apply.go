package etcdraft

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// apply handles committed, locally durable entries: it applies configurations, wakes
// readers and answers callers. Answers come last, because a caller may read or snapshot its
// entry at once.
func (l *loop) apply(entries []*raftpb.Entry) {
	status := l.node.BasicStatus()
	for _, e := range entries {
		if e.GetType() != raftpb.EntryNormal {
			l.notices.flush() // a removed member's sender is about to stop
		}
		switch e.GetType() {
		case raftpb.EntryConfChange:
			cc := new(raftpb.ConfChange)
			l.members.apply(l.node, e, cc, cc)
		case raftpb.EntryConfChangeV2:
			cc := new(raftpb.ConfChangeV2)
			l.members.apply(l.node, e, cc, cc)
		case raftpb.EntryNormal: // the host reads it from the log
		}
		if status.RaftState == raft.StateLeader && l.node.readyTerm != status.GetTerm() && e.GetTerm() == status.GetTerm() {
			l.node.readyTerm, l.node.readyIndex = e.GetTerm(), e.GetIndex()
		}
	}
	l.deliver(entries[len(entries)-1].GetIndex())
	for _, e := range entries {
		l.proposals.commit(e)
		l.members.finish(l.node, e)
	}
}

// deliver lets the host read up to index. A snapshot carries the members, so none is requested until they are known.
func (l *loop) deliver(index uint64) {
	l.stored.PauseSnapshotRequests(len(l.node.history.current().Voters) == 0)
	l.stored.Deliver(index)
}
