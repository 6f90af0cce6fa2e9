package etcdraft

import (
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// reconfiguration applies committed membership changes. It belongs to the loop.
type reconfiguration struct {
	pending    *memberChange // proposed by this leader, or nil
	jointUntil time.Time     // when a joint configuration should have been left
	guest      bool          // raft treats this replica as a learner although it has not been added yet
}

// restore adopts the configuration of an installed snapshot.
func (r *reconfiguration) restore(n *node, c config) {
	n.history.reset(c)
	r.guest = !c.has(n.self)
	n.link.setConfig(c)
}

// apply applies a committed configuration entry.
func (r *reconfiguration) apply(n *node, e *raftpb.Entry, into proto.Message, cc raftpb.ConfChangeI) {
	if err := proto.Unmarshal(e.GetData(), into); err != nil {
		panic(fmt.Sprintf("configuration entry %d: %v", e.GetIndex(), err))
	}
	change, err := parseChange(cc.AsV2())
	if err != nil {
		panic(fmt.Sprintf("configuration entry %d: %v", e.GetIndex(), err))
	}
	n.adopt(change.Base)
	next := n.history.current()
	for _, m := range change.Members {
		next = next.withMember(m)
	}
	led := n.Status()
	next = next.with(e.GetIndex(), r.withoutGuest(n, cc.AsV2(), n.ApplyConfChange(cc)))
	n.history.add(next)
	n.link.setConfig(next)
	r.jointUntil = time.Now().Add(2 * n.timing.election)
	n.log.Info("membership", "index", next.Index, "voters", next.Voters, "learners", next.Learners, "joint", next.joint())
	n.handOver(led)
}

// withoutGuest hides the learner role that inviteSelf gave this replica, until the replica
// is really added.
func (r *reconfiguration) withoutGuest(n *node, cc *raftpb.ConfChangeV2, cs *raftpb.ConfState) *raftpb.ConfState {
	for _, c := range cc.GetChanges() {
		if c.GetNodeId() == n.self {
			r.guest = false
		}
	}
	if r.guest {
		cs.Learners = without(cs.Learners, n.self)
	}
	return cs
}

// finish answers ChangeMembers once its change is made and no joint
// configuration is left.
func (r *reconfiguration) finish(n *node, e *raftpb.Entry) {
	c := r.pending
	if c == nil {
		return
	}
	c.applied = c.applied || (e.GetIndex() == c.index && e.GetTerm() == c.term)
	if now := n.history.at(e.GetIndex()); c.applied && !now.joint() {
		c.done <- memberChangeResult{membership: now.membership()}
		r.pending = nil
	}
}

// abandon fails the pending ChangeMembers call, if there is one.
func (r *reconfiguration) abandon(why error) {
	if r.pending != nil {
		r.pending.done <- memberChangeResult{err: why}
		r.pending = nil
	}
}

// leaveJoint asks raft to leave a joint configuration, in case its own attempt
// was dropped because a transfer of leadership was under way.
func (r *reconfiguration) leaveJoint(n *node, now time.Time) {
	c := n.history.current()
	if !c.joint() || !c.AutoLeave || now.Before(r.jointUntil) || n.readyAt(n.BasicStatus()) == 0 {
		return
	}
	r.jointUntil = now.Add(2 * n.timing.election)
	if err := n.ProposeConfChange(nil); err != nil {
		n.log.Debug("leave the joint configuration", "error", err)
	}
}

// adopt installs the group's first configuration, which has no log entry, on a replica
// that joined without a snapshot.
func (n *node) adopt(base config) {
	if len(n.history.current().Voters) > 0 || len(base.Voters) == 0 {
		return
	}
	for _, id := range base.Voters { // one at a time, or raft would want a joint configuration
		n.ApplyConfChange(&raftpb.ConfChange{Type: raftpb.ConfChangeAddNode.Enum(), NodeId: new(id)})
	}
	for _, id := range base.Learners {
		n.ApplyConfChange(&raftpb.ConfChange{Type: raftpb.ConfChangeAddLearnerNode.Enum(), NodeId: new(id)})
	}
	n.history.reset(base)
}

// inviteSelf adds this replica as a learner to a snapshot that predates its membership,
// which raft would otherwise refuse. The stored configuration is unchanged.
func inviteSelf(m *raftpb.Message, self uint64) {
	cs := m.GetSnapshot().GetMetadata().GetConfState()
	if !slices.Contains(slices.Concat(cs.GetVoters(), cs.GetLearners(), cs.GetVotersOutgoing()), self) {
		cs.Learners = append(cs.Learners, self)
	}
}

func without(ids []uint64, id uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(ids), func(o uint64) bool { return o == id })
}
