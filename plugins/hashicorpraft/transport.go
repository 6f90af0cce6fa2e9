package hashicorpraft

import (
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
)

// transport wraps the library's transport and reports each response to peers.
type transport struct {
	*raft.NetworkTransport
	layer *layer
	peers *peers
}

// rpcTimeout is how long a peer has to respond.
func rpcTimeout(t consensus.Timing) time.Duration { return max(2*time.Second, 4*t.ElectionTimeout) }

var (
	_ raft.Transport   = (*transport)(nil)
	_ raft.WithPreVote = (*transport)(nil)
	_ raft.WithClose   = (*transport)(nil)
)

// AppendEntries implements raft.Transport. Heartbeats are among them.
func (t *transport) AppendEntries(id raft.ServerID, target raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	clampCommit(req)
	round := t.peers.round.Load() // read before sending; see group.confirm
	err := t.NetworkTransport.AppendEntries(id, target, req, resp)
	t.peers.appended(id, round, req, resp, err)
	return err
}

// clampCommit limits req's commit index to its last entry, as Raft requires. The library's
// follower uses the end of its own log as the limit instead, so a returning follower could
// commit entries that the cluster has overwritten.
func clampCommit(req *raft.AppendEntriesRequest) {
	proven := req.PrevLogEntry
	if n := len(req.Entries); n > 0 {
		proven = req.Entries[n-1].Index
	}
	req.LeaderCommitIndex = min(req.LeaderCommitIndex, proven)
}

// InstallSnapshot implements raft.Transport.
func (t *transport) InstallSnapshot(id raft.ServerID, target raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	t.peers.setState(id, stateSnapshot)
	err := t.NetworkTransport.InstallSnapshot(id, target, req, resp, data)
	t.peers.snapshotSent(id, err == nil && resp.Success)
	return err
}
