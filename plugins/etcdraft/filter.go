package etcdraft

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// filter drops well-formed messages that contradict this replica's state. Raft trusts its
// peers and would panic on them. It belongs to the loop.
type filter struct {
	lastIndex  uint64 // last index in raft's log
	readCtx    uint64 // highest read confirmation requested in readTerm
	readTerm   uint64
	lastLogged time.Time
}

// trackLog records where raft's log ends.
func (f *filter) trackLog(rd raft.Ready) {
	if n := len(rd.Entries); n > 0 {
		f.lastIndex = rd.Entries[n-1].GetIndex()
	} else if !raft.IsEmptySnap(rd.Snapshot) {
		f.lastIndex = rd.Snapshot.GetMetadata().GetIndex()
	}
}

// trackSent records the read confirmation that an outgoing heartbeat requests.
func (f *filter) trackSent(m *raftpb.Message) {
	if m.GetType() != raftpb.MsgHeartbeat || len(m.GetContext()) != 8 {
		return
	}
	if m.GetTerm() != f.readTerm {
		f.readTerm, f.readCtx = m.GetTerm(), 0
	}
	f.readCtx = max(f.readCtx, binary.LittleEndian.Uint64(m.GetContext()))
}

// strayRead reports whether m concerns a read that this replica is not serving. Raft would
// forward such a request under the sender's id, and would count any confirmation.
func (f *filter) strayRead(n *node, m *raftpb.Message, status raft.BasicStatus) bool {
	switch m.GetType() {
	case raftpb.MsgReadIndex:
		return n.readyAt(status) == 0
	case raftpb.MsgHeartbeatResp:
		return len(m.GetContext()) == 8 &&
			(m.GetTerm() != f.readTerm || binary.LittleEndian.Uint64(m.GetContext()) > f.readCtx)
	}
	return false
}

// impossible returns the reason m contradicts the local log, or "".
func (f *filter) impossible(m *raftpb.Message, status raft.BasicStatus) string {
	switch {
	case m.GetTerm() < status.GetTerm(): // raft ignores it
	case m.GetType() == raftpb.MsgAppResp && !m.GetReject() && m.GetIndex() > f.lastIndex &&
		status.RaftState == raft.StateLeader:
		return fmt.Sprintf("entry %d is acknowledged, but the log ends at %d", m.GetIndex(), f.lastIndex)
	case m.GetType() == raftpb.MsgHeartbeat && m.GetCommit() > f.lastIndex:
		return fmt.Sprintf("entry %d is committed, but the log ends at %d", m.GetCommit(), f.lastIndex)
	}
	return ""
}

// report logs an impossible message, at most once every ten seconds.
func (f *filter) report(log *slog.Logger, m *raftpb.Message, reason string, now time.Time) {
	if now.Sub(f.lastLogged) > 10*time.Second {
		log.Error("ignored an impossible message: the sender or this replica has lost log entries",
			"peer", m.GetFrom(), "type", m.GetType().String(), "reason", reason)
		f.lastLogged = now
	}
}
