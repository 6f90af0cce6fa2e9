package replicated

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/membership"
	"github.com/quorate/quorate/consensus/sdk/metrics"
	"github.com/quorate/quorate/consensus/sdk/queue"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

// group is a replicated log as the host sees it. It puts requests into the loop's inbox and reads the loop's view.
type group struct {
	*logstore.Group
	id       consensus.GroupID
	self     uint64
	election time.Duration
	log      *seglog.Log
	inbox    *inbox
	view     *view
	inflight *queue.Budget
	outcomes metrics.Outcomes

	stopped <-chan struct{}
	stop    func() // ends the loop and the transfers, and waits for them
	forget  func() // removes the group from its backend
}

// offer returns g with the optional interfaces that the capabilities call for.
func (g *group) offer(capabilities []consensus.Capability) consensus.Group {
	learners, transfer := slices.Contains(capabilities, consensus.CapLearners), slices.Contains(capabilities, consensus.CapLeaderTransfer)
	switch {
	case learners && transfer:
		return g
	case learners:
		return struct {
			consensus.Group
			consensus.MembershipChanger
		}{g, g}
	case transfer:
		return struct {
			consensus.Group
			consensus.LeadershipTransferer
		}{g, g}
	}
	return struct{ consensus.Group }{g}
}

// ask runs f on the loop and waits for the answer that f gives, at once or later.
func ask[T any](ctx context.Context, g *group, f func(l *loop, answer func(T, error))) (T, error) {
	type result struct {
		value T
		err   error
	}
	results := make(chan result, 1)
	g.inbox.call(func(l *loop) { f(l, func(value T, err error) { results <- result{value, err} }) })
	var none T
	select {
	case r := <-results:
		return r.value, r.err
	case <-ctx.Done():
		return none, fmt.Errorf("%w: %w", consensus.ErrTimeout, ctx.Err())
	case <-g.stopped:
		return none, consensus.ErrShuttingDown
	}
}

func (g *group) Leadership() (consensus.Leadership, <-chan struct{}) { return g.view.leadership.Get() }

func (g *group) Propose(term uint64, data []byte, done func(consensus.Result)) {
	size := len(data)
	if err := g.inflight.Acquire(size); err != nil {
		g.outcomes.Add(consensus.Rejected)
		done(consensus.Result{Outcome: consensus.Rejected, Err: err})
		return
	}
	g.inbox.propose(proposal{term, data, func(r consensus.Result) {
		g.inflight.Release(size)
		g.outcomes.Add(r.Outcome)
		done(r)
	}})
}

func (g *group) Read(from uint64, maxBytes int) ([]consensus.Entry, uint64, <-chan struct{}, error) {
	return g.Group.Read(from, maxBytes, func(e seglog.Entry) consensus.Entry {
		if e.Type != typeProposal {
			return consensus.Entry{Index: e.Index, Term: e.Term, Internal: true}
		}
		return consensus.Entry{Index: e.Index, Term: e.Term, Data: e.Data}
	})
}

func (g *group) ReadIndex(ctx context.Context) (index, term uint64, err error) {
	at, err := ask(ctx, g, (*loop).readIndex)
	return at.index, at.term, err
}

func (g *group) SaveSnapshot(ctx context.Context, m consensus.SnapshotMeta, r io.Reader) error {
	return g.Group.SaveSnapshot(ctx, m, r, func() (any, error) { return g.view.configuration(m.Index) })
}

func (g *group) Members() consensus.Membership { return g.view.members.Load().current }

func (g *group) ChangeMembers(ctx context.Context, expect uint64, changes []consensus.Change) (consensus.Membership, error) {
	if len(changes) != 1 {
		return consensus.Membership{}, fmt.Errorf("%w: %d changes in one call; make them one at a time", consensus.ErrUnsupported, len(changes))
	}
	return ask(ctx, g, func(l *loop, answer func(consensus.Membership, error)) { l.changeMembers(expect, changes[0], answer) })
}

func (g *group) TransferLeadership(ctx context.Context, to uint64) error {
	ctx, cancel := context.WithTimeout(ctx, 2*g.election)
	defer cancel()
	term, err := ask(ctx, g, func(l *loop, answer func(uint64, error)) { answer(l.log.state.Term, l.handOver(to)) })
	if err != nil || to == g.self {
		return err
	}
	return membership.AwaitTransfer(ctx, &g.view.leadership, g.stopped, term, to)
}

func (g *group) Status() consensus.Status {
	leadership, _ := g.view.leadership.Get()
	commit, _ := g.Delivered()
	info := g.Info()
	s := consensus.Status{
		Leadership: leadership, FirstIndex: info.First, LastIndex: info.Last, CommitIndex: commit, SnapshotIndex: info.Mark.Index,
		LogBytes: uint64(info.Bytes), LeaderChanges: g.view.leaderChanges.Load(), SyncP99: g.log.SyncLatency().P99,
		Committed: g.outcomes.Committed.Load(), Rejected: g.outcomes.Rejected.Load(), UnknownTotal: g.outcomes.Unknown.Load(),
	}
	if peers := g.view.peers.Load(); peers != nil {
		s.Peers = slices.Clone(*peers)
	}
	return s
}

func (g *group) LoopAge() (loop, sync time.Duration) {
	return g.view.lastTurn.Age(), g.log.SyncAge()
}

func (g *group) metrics(m *metrics.List) {
	id := strconv.FormatUint(uint64(g.id), 10)
	count, bytes := g.inflight.InUse()
	m.Gauge("proposals_in_flight", float64(count), "group", id)
	m.Gauge("proposals_in_flight_bytes", float64(bytes), "group", id)
	m.Counter("proposals_total", g.outcomes.Committed.Load(), "group", id, "outcome", consensus.Committed.String())
	m.Counter("proposals_total", g.outcomes.Rejected.Load(), "group", id, "outcome", consensus.Rejected.String())
	m.Counter("proposals_total", g.outcomes.Unknown.Load(), "group", id, "outcome", consensus.Unknown.String())
	m.Counter("leader_changes_total", g.view.leaderChanges.Load(), "group", id)
	g.Metrics(m)
}

func (g *group) Close() error {
	defer g.forget()
	g.stop()
	g.Group.Close()
	return nil
}

func (g *group) Destroy() error {
	defer g.forget()
	g.stop()
	return g.Group.Destroy()
}
