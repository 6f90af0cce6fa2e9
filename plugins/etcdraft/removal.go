package etcdraft

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/consensus"
)

// removal tracks whether this replica was removed by a configuration that never reached
// its log. Peers report such a removal in a notice. It belongs to the loop.
type removal struct {
	index   uint64    // index of a configuration without this replica, according to a peer; 0 = none
	probeAt time.Time // when a learner without a leader next contacts the members
}

// learn accepts a peer's report that the configuration at index excludes this replica,
// unless the local log has already reached that configuration.
func (r *removal) learn(n *node, peer, index uint64) {
	if index <= n.history.current().Index || index > maxIndex || r.expelled(n) {
		return
	}
	r.index = index
	n.log.Warn("a peer says that this replica was removed", "peer", peer, "index", index)
}

// expelled reports whether this replica was removed by a configuration that its own
// log does not reach.
func (r *removal) expelled(n *node) bool { return r.index != 0 && r.index > n.history.current().Index }

// passiveRole returns this replica's role when it is neither leader nor candidate.
func (r *removal) passiveRole(n *node) consensus.Role {
	c := n.history.current()
	if r.expelled(n) {
		return consensus.Removed
	}
	if slices.Contains(c.Learners, n.self) {
		return consensus.Learner
	}
	if slices.Contains(c.Removed, n.self) {
		return consensus.Removed
	}
	return consensus.Follower
}

// keepQuiet reports whether ticks must be withheld so that an expelled replica never
// campaigns, and makes it forget its leader. The replica still votes: in a group of two,
// the other member may need that vote to learn that it is alone. An expelled leader keeps
// ticking until the quorum check deposes it.
func (r *removal) keepQuiet(n *node) bool {
	if !r.expelled(n) {
		return false
	}
	status := n.BasicStatus()
	if status.RaftState == raft.StateLeader {
		return false
	}
	if status.RaftState == raft.StateFollower && status.Lead != raft.None {
		if err := n.ForgetLeader(); err != nil {
			n.log.Warn("forget the leader", "error", err)
		}
	}
	return true
}

// invitesCampaign reports whether m could make an expelled replica campaign or win an election.
func (r *removal) invitesCampaign(n *node, m *raftpb.Message, status raft.BasicStatus) bool {
	switch m.GetType() {
	case raftpb.MsgTimeoutNow, raftpb.MsgVoteResp, raftpb.MsgPreVoteResp:
		return status.RaftState != raft.StateLeader && r.expelled(n)
	}
	return false
}

// probe makes a leaderless learner contact the members, so that they can report its
// removal. A learner never campaigns and would otherwise stay silent. A leader treats the
// message as an ordinary heartbeat response.
func (r *removal) probe(n *node, now time.Time) {
	if now.Before(r.probeAt) {
		return
	}
	r.probeAt = now.Add(2 * n.timing.election)
	if n.durableTerm == 0 || r.passiveRole(n) != consensus.Learner {
		return
	}
	for _, m := range n.history.current().Members {
		if m.ReplicaID != n.self {
			n.link.send(&raftpb.Message{
				Type: raftpb.MsgHeartbeatResp.Enum(), From: new(n.self), To: new(m.ReplicaID), Term: new(n.durableTerm),
			})
		}
	}
}

// heard postpones the next probe if m comes from a leader.
func (r *removal) heard(n *node, m *raftpb.Message, now time.Time) {
	if t := m.GetType(); t == raftpb.MsgApp || t == raftpb.MsgHeartbeat {
		r.probeAt = now.Add(2 * n.timing.election)
	}
}
