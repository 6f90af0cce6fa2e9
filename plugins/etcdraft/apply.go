package etcdraft

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// apply handles committed, locally durable entries: it applies configurations, answers
// proposals and wakes readers.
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
		default:
			l.proposals.commit(e)
		}
		if status.RaftState == raft.StateLeader && l.node.readyTerm != status.GetTerm() && e.GetTerm() == status.GetTerm() {
			l.node.readyTerm, l.node.readyIndex = e.GetTerm(), e.GetIndex()
		}
		size += uint64(len(e.GetData()))
	}
	l.view.delivered.Set(entries[len(entries)-1].GetIndex())
	l.snapshots.logGrew(size)
}
