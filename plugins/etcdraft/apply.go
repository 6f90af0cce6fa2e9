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
	var size uint64
	for _, e := range entries {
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
		size += uint64(len(e.GetData()))
	}
	l.view.delivered.Set(entries[len(entries)-1].GetIndex())
	l.snapshots.logGrew(size)
	for _, e := range entries {
		l.proposals.commit(e)
		l.members.finish(l.node, e)
	}
}
