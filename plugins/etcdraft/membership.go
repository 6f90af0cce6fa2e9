package etcdraft

import (
	"context"
	"fmt"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/consensus"
)

var _ consensus.MembershipChanger = (*group)(nil)

// memberChange is a change that this leader has appended but not completed. It belongs to
// the loop.
type memberChange struct {
	term, index uint64
	applied     bool                    // the configuration may still be joint
	done        chan memberChangeResult // capacity 1
}

type memberChangeResult struct {
	membership consensus.Membership
	err        error
}

// ChangeMembers implements consensus.MembershipChanger. If ctx ends or leadership is lost,
// the change may still take effect; check Members.
func (g *group) ChangeMembers(ctx context.Context, expect uint64, changes []consensus.Change) (consensus.Membership, error) {
	done := make(chan memberChangeResult, 1)
	g.inbox.call(func(l *loop) {
		if err := l.beginChange(expect, changes, done); err != nil {
			done <- memberChangeResult{err: err}
		}
	})
	select {
	case r := <-done:
		return r.membership, r.err
	case <-ctx.Done():
		return consensus.Membership{}, fmt.Errorf("%w: %w", consensus.ErrTimeout, ctx.Err())
	case <-g.ctx.Done():
		return consensus.Membership{}, consensus.ErrShuttingDown
	}
}

// beginChange appends a configuration entry, unless another change is under way:
// raft would quietly append an empty entry instead.
func (l *loop) beginChange(expect uint64, changes []consensus.Change, done chan memberChangeResult) error {
	status, c := l.node.BasicStatus(), l.node.history.current()
	switch {
	case status.RaftState != raft.StateLeader:
		return consensus.ErrNotLeader
	case l.node.readyAt(status) == 0:
		return consensus.ErrLeaderNotReady // older entries may hold a change
	case l.members.pending != nil || c.joint():
		return consensus.ErrConfigPending
	case expect != c.Index:
		return fmt.Errorf("%w: the configuration index is %d, not %d", consensus.ErrStaleConfig, c.Index, expect)
	case status.LeadTransferee != raft.None:
		return consensus.ErrTransferPending
	}
	cc, err := planChange(c, changes)
	if err != nil {
		return err
	}
	l.drain() // so that the next Ready starts with this entry
	l.members.pending = &memberChange{term: status.GetTerm(), done: done}
	if err := l.node.ProposeConfChange(cc); err != nil {
		l.members.pending = nil
		return fmt.Errorf("%w: %w", consensus.ErrOverloaded, err)
	}
	l.drain()
	if l.members.pending != nil && l.members.pending.index == 0 {
		l.members.pending = nil
		return consensus.ErrConfigPending
	}
	return nil
}

// locate finds the index of the change in entries that are being appended.
func (c *memberChange) locate(entries []*raftpb.Entry) {
	if c == nil || c.index != 0 {
		return
	}
	for _, e := range entries {
		if e.GetType() == raftpb.EntryConfChangeV2 && e.GetTerm() == c.term {
			c.index = e.GetIndex()
			return
		}
	}
}
