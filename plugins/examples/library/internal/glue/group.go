package glue

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/membership"
	"github.com/quorate/quorate/consensus/sdk/metrics"
	"github.com/quorate/quorate/consensus/sdk/peers"
)

// group implements consensus.Group.
type group struct {
	*journal
	library  Library
	leader   *leader
	link     *peers.Link
	timing   consensus.Timing
	outcomes metrics.Outcomes

	stopped <-chan struct{}
	close   func() error // may be called more than once
}

func (g *group) Leadership() (consensus.Leadership, <-chan struct{}) { return g.leader.state.Get() }

func (g *group) Members() consensus.Membership {
	return consensus.Membership{Members: slices.Clone(g.members)}
}

func (g *group) Propose(term uint64, data []byte, done func(consensus.Result)) {
	counted := func(r consensus.Result) {
		g.outcomes.Add(r.Outcome)
		done(r)
	}
	if err := g.leader.propose(term, data, counted); err != nil {
		counted(consensus.Result{Outcome: consensus.Rejected, Err: err})
	}
}

func (g *group) ReadIndex(ctx context.Context) (index, term uint64, err error) {
	before, _ := g.Leadership()
	if before.Role != consensus.LeaderReady {
		return 0, 0, consensus.ErrNotLeader
	}
	ctx, cancel := context.WithTimeout(ctx, 4*g.timing.ElectionTimeout)
	defer cancel()
	err = g.library.Barrier(ctx, g.id)
	after, _ := g.Leadership()
	switch {
	case after != before:
		return 0, 0, consensus.ErrNotLeader
	case err != nil:
		return 0, 0, fmt.Errorf("%w: %w", consensus.ErrNoQuorum, err)
	}
	return g.end().index, before.Term, nil
}

func (g *group) TransferLeadership(ctx context.Context, to uint64) error {
	if to == consensus.NoLeader {
		to = g.successor()
	}
	now, _ := g.Leadership()
	switch {
	case now.Leader != g.leader.self:
		return consensus.ErrNotLeader
	case to == now.Leader:
		return nil
	case !isMember(g.members, to):
		return fmt.Errorf("%w: replica %d is not a voter", consensus.ErrInvalidArgument, to)
	}
	already := g.leader.setTransferring(true)
	if already {
		return consensus.ErrTransferPending
	}
	defer g.leader.setTransferring(false)
	ctx, cancel := context.WithTimeout(ctx, 2*g.timing.ElectionTimeout)
	defer cancel()
	for busy, changed := g.leader.busy.Get(); busy; busy, changed = g.leader.busy.Get() { // or their outcome would be unknown
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%w: proposals are still in flight", consensus.ErrTimeout)
		}
	}
	if err := g.library.Transfer(g.id, to); err != nil {
		return err
	}
	return membership.AwaitTransfer(ctx, &g.leader.state, g.stopped, now.Term, to)
}

// successor returns the peer that was heard last, or 0. The library does not say whose log is the longest.
func (g *group) successor() (id uint64) {
	shortest := time.Duration(math.MaxInt64)
	for _, m := range g.members {
		silence := g.link.Peer(m.ReplicaID).LastContact
		if silence >= 0 && silence < shortest {
			id, shortest = m.ReplicaID, silence
		}
	}
	return id
}

func (g *group) Status() consensus.Status {
	leadership, _ := g.Leadership()
	commit, _ := g.Delivered()
	info := g.Info()
	return consensus.Status{
		Leadership: leadership, FirstIndex: info.First, LastIndex: max(info.Last, g.library.Status(g.id).Last), CommitIndex: commit,
		SnapshotIndex: info.Mark.Index, LogBytes: uint64(info.Bytes), SyncP99: g.storage.Log().SyncLatency().P99,
		Committed: g.outcomes.Committed.Load(), Rejected: g.outcomes.Rejected.Load(), UnknownTotal: g.outcomes.Unknown.Load(),
	}
}

func (g *group) LoopAge() (loop, sync time.Duration) {
	s := g.library.Status(g.id)
	return s.LoopAge, max(s.SyncAge, g.storage.Log().SyncAge())
}

// run does the group's periodic work until it is closed.
func (g *group) run() {
	for ticks := time.Tick(g.timing.Heartbeat); ; {
		select {
		case <-ticks:
			if err := errors.Join(g.supervise(), g.compact()); err != nil {
				slog.Debug("the library refused a request; retrying", "group", g.id, "error", err)
			}
		case <-g.stopped:
			return
		}
	}
}

func (g *group) supervise() error {
	_, sync := g.LoopAge()
	switch {
	case sync > 2*g.timing.ElectionTimeout && len(g.members) > 1:
		g.leader.resign() // a library that waits for its disk cannot notice that it was deposed (rule T5)
	case sync > g.timing.Heartbeat: // pending commands are late, not lost
	case g.leader.needsSuccessor():
		return g.library.Transfer(g.id, g.successor())
	default:
		g.leader.elapse(g.timing.Heartbeat)
	}
	return nil
}

// compact lets the start of the library's log follow that of the journal.
func (g *group) compact() error {
	index := g.Info().Mark.CompactedIndex
	if g.library.Status(g.id).First >= index {
		return nil
	}
	return g.library.Compact(g.id, index)
}

func (g *group) Close() error { return g.close() }

// Destroy removes the journal first, so that a crash cannot leave a group that has forgotten its vote. The broker
// repeats an interrupted call (rule G2).
func (g *group) Destroy() error {
	if err := g.close(); err != nil {
		return err
	}
	if err := g.journal.Destroy(); err != nil {
		return err
	}
	return g.library.Destroy(g.id)
}
