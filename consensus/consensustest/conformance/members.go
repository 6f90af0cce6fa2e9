package conformance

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

// change applies changes through the current leader, retrying as needed. After an uncertain outcome it reads the
// configuration to see whether the change was made.
func (r *roster) change(changes ...consensus.Change) { r.changeBy("M2", changes...) }

// changeBy is like change, but reports failures under rule.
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
		r.t.note("replica %d is asked for the change %+v", n.id, changes)
		after, err := r.tryChange(n, before.ConfigIndex, changes...)
		if err == nil {
			if !isMade(after, changes) || after.Pending || len(after.Outgoing) > 0 || after.ConfigIndex <= before.ConfigIndex {
				r.t.checks.breaks(rule, "the change %+v of %+v is answered with %+v", changes, before, after)
			}
			return true
		}
		if !isTransient(err) {
			r.t.giveUp(rule, "the change %+v of %+v: %v", changes, before, err)
		}
		if fmt.Sprint(err) != fmt.Sprint(last) {
			r.t.log.Info("retrying a membership change", "changes", fmt.Sprint(changes), "error", err)
		}
		last = err
		return false
	})
}

// transientErrors lists the transient errors after which a change is retried.
var transientErrors = []error{
	consensus.ErrNotLeader, consensus.ErrLeaderNotReady, consensus.ErrStaleConfig, consensus.ErrConfigPending, consensus.ErrTransferPending,
	consensus.ErrTimeout, consensus.ErrLeadershipLost, consensus.ErrUnavailable, consensus.ErrNoQuorum, context.DeadlineExceeded,
}

func isTransient(err error) bool {
	return slices.ContainsFunc(transientErrors, func(p error) bool { return errors.Is(err, p) })
}

// isMade reports whether m reflects the changes.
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

// roleIn returns a replica's role in m, or 0 if it is not a member.
func roleIn(m consensus.Membership, id uint64) consensus.MemberRole {
	for _, one := range m.Members {
		if one.ReplicaID == id {
			return one.Role
		}
	}
	return 0
}
