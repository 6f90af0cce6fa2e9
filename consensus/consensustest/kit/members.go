package kit

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/consensus"
)

// roster reads and changes the membership of a cluster, as an operator would.
type roster struct {
	t       *trial
	cluster *cluster
}

// of returns the configuration as n knows it.
func (r *roster) of(n *node) consensus.Membership {
	c := n.client()
	if c == nil {
		return consensus.Membership{}
	}
	ctx, cancel := context.WithTimeout(r.t.ctx, r.t.opts.Patience)
	defer cancel()
	m, err := c.Members(ctx, consensus.Metadata)
	if err != nil {
		r.t.log.Warn("members", "replica", n.id, "error", err)
	}
	return m
}

// tryChange asks n once.
func (r *roster) tryChange(n *node, expect uint64, changes ...consensus.Change) (consensus.Membership, error) {
	c := n.client()
	if c == nil {
		return consensus.Membership{}, consensus.ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(r.t.ctx, r.t.opts.Patience)
	defer cancel()
	return c.ChangeMembers(ctx, consensus.Metadata, expect, changes)
}

// change has changes made, by the current leader, however long that takes. Whether a
// change with an uncertain outcome was made is read from the configuration.
func (r *roster) change(changes ...consensus.Change) { r.changeBy("M2", changes...) }

// changeBy is change for a case that judges rule by it.
func (r *roster) changeBy(rule string, changes ...consensus.Change) {
	for _, c := range changes {
		if c.Op == consensus.Remove {
			r.t.checks.leaves(c.Member.ReplicaID)
		}
	}
	var last error
	r.cluster.eventually(rule, fmt.Sprintf("the change %+v is made", changes), func() bool {
		n, _ := r.cluster.ready()
		if n == nil {
			return false
		}
		before := r.of(n)
		if before.Pending {
			return false
		}
		if isMade(before, changes) {
			return true
		}
		after, err := r.tryChange(n, before.ConfigIndex, changes...)
		if err == nil {
			if !isMade(after, changes) || after.Pending || len(after.Outgoing) > 0 || after.ConfigIndex <= before.ConfigIndex {
				r.t.checks.breaks(rule, "the change %+v of %+v is answered with %+v", changes, before, after)
			}
			return true
		}
		if !isPassing(err) {
			r.t.giveUp(rule, "the change %+v of %+v: %v", changes, before, err)
		}
		if fmt.Sprint(err) != fmt.Sprint(last) {
			r.t.log.Info("a change is tried again", "changes", fmt.Sprint(changes), "error", err)
		}
		last = err
		return false
	})
}

// passing are the errors of a change after which it is tried again.
var passing = []error{
	consensus.ErrNotLeader, consensus.ErrLeaderNotReady, consensus.ErrStaleConfig, consensus.ErrConfigPending, consensus.ErrTransferPending,
	consensus.ErrTimeout, consensus.ErrLeadershipLost, consensus.ErrUnavailable, consensus.ErrNoQuorum, context.DeadlineExceeded,
}

func isPassing(err error) bool {
	return slices.ContainsFunc(passing, func(p error) bool { return errors.Is(err, p) })
}

// isMade reports whether the changes are made in m.
func isMade(m consensus.Membership, changes []consensus.Change) bool {
	for _, c := range changes {
		role := roleIn(m, c.Member.ReplicaID)
		switch c.Op {
		case consensus.AddLearner, consensus.Demote:
			if role != consensus.LearnerMember {
				return false
			}
		case consensus.Promote:
			if role != consensus.Voter {
				return false
			}
		case consensus.Remove:
			if role != 0 {
				return false
			}
		}
	}
	return true
}

// roleIn is what a replica counts as in m; 0 if it is no member.
func roleIn(m consensus.Membership, id uint64) consensus.MemberRole {
	for _, one := range m.Members {
		if one.ReplicaID == id {
			return one.Role
		}
	}
	return 0
}
