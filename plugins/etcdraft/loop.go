package etcdraft

import (
	"context"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/logstore"
	"github.com/quorate/quorate/consensus/sdk/seglog"
)

// loop is the goroutine that drives one group's RawNode. It owns its fields without locks
// and never waits for the writer or for a peer. Input arrives through the inbox; output
// goes to the writer, the link and the view.
type loop struct {
	node   *node
	inbox  *inbox
	view   *view
	store  *storage
	stored *logstore.Group
	sender *snapshotSender

	proposals proposals
	reads     reads
	members   reconfiguration
	removal   removal
	candidacy candidacy
	filter    filter
	notices   commitNotices

	submitted   seglog.State      // hard state last passed to the writer
	arriving    *receivedSnapshot // stepped, but not yet claimed by raft
	nextTick    time.Time
	nextStatus  time.Time
	rest        time.Time // the ticks up to here are slept through
	heardLeader time.Time // when the last append or heartbeat was stepped
}

func newLoop(g *group) (*loop, error) {
	n, err := recoverNode(g)
	if err != nil {
		return nil, err
	}
	info, status := g.store.info(), n.BasicStatus()
	l := &loop{
		node: n, inbox: g.inbox, view: g.view, store: g.store, stored: g.stored,
		sender:    &snapshotSender{ctx: g.ctx, link: g.link},
		proposals: proposals{waiting: make(map[uint64]proposal)},
		reads:     newReads(),
		filter:    filter{lastIndex: info.Last},
		notices:   commitNotices{send: g.link.send, holds: g.id != uint64(consensus.Metadata)},
		submitted: seglog.State{Term: status.GetTerm(), Vote: status.GetVote()},
	}
	l.deliver(status.Applied)
	l.view.leadership.Set(consensus.Leadership{Term: n.durableTerm, Role: l.removal.passiveRole(n)})
	return l, nil
}

// run takes a turn at every tick that matters and whenever the inbox has work, until ctx ends.
func (l *loop) run(ctx context.Context) {
	l.node.campaignAlone()
	l.candidacy.found(l.node)
	l.nextTick = nextMultiple(time.Now(), l.node.timing.tick)
	l.removal.probeAt = time.Now().Add(2 * l.node.timing.election)
	timer := time.NewTimer(l.node.timing.tick)
	defer timer.Stop()
	for {
		now := time.Now()
		l.turn(now)
		l.rest = l.restUntil(now)
		timer.Reset(l.notices.sendDue(max(time.Until(l.rest), time.Until(l.nextTick))))
		select {
		case <-l.inbox.wake:
		case <-timer.C:
		case <-ctx.Done():
			return
		}
	}
}

// turn handles the inbox before it ticks, so that a stalled loop sees its leader's
// messages before it times out.
func (l *loop) turn(now time.Time) {
	l.view.lastTurn.Store(now)
	l.tickRest(now)
	items := l.inbox.take()
	for _, w := range items.written {
		l.stepWritten(w)
	}
	for _, m := range items.messages {
		l.stepMessage(m.m, now)
		m.budget.Release()
	}
	for peer := range items.unreachable {
		l.node.ReportUnreachable(peer)
	}
	for _, call := range items.calls {
		call(l)
	}
	l.proposals.step(l.node, items.proposals)
	l.reads.waiting = append(l.reads.waiting, items.reads...)
	l.tick(now, l.node.timing.heartbeatTicks)
	l.candidacy.campaignIfDue(l.node, now)
	l.members.leaveJoint(l.node, now)
	l.removal.probe(l.node, now)
	l.drain()
	l.stepReads(now)
	l.drain()
	for _, s := range items.snapshots {
		l.stepSnapshot(s)
	}
	l.publish()
	if !now.Before(l.nextStatus) {
		l.view.logBytes.Store(l.store.info().Bytes)
		l.view.peers.Store(new(l.node.peerStatus()))
		l.nextStatus = now.Add(l.node.timing.heartbeat)
	}
	l.view.lastTurn.Store(time.Now())
}

// drain handles all pending Readys.
func (l *loop) drain() {
	for l.node.HasReady() {
		l.handle(l.node.Ready())
	}
}

// handle processes a Ready without blocking. Its messages can be sent at once, because
// raft attaches those that depend on a write to that write (AsyncStorageWrites).
func (l *loop) handle(rd raft.Ready) {
	l.filter.trackLog(rd)
	l.proposals.locate(rd.Entries)
	l.members.pending.locate(rd.Entries)
	var applied []*raftpb.Message
	for _, m := range rd.Messages {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			l.submit(m)
		case raft.LocalApplyThread:
			l.apply(m.GetEntries())
			applied = append(applied, m.GetResponses()...)
		default:
			l.dispatch(m)
		}
	}
	l.reads.finish(rd.ReadStates)
	for _, m := range applied {
		l.node.stepLocal(m)
	}
}

// dispatch sends a message to another replica.
func (l *loop) dispatch(m *raftpb.Message) {
	if m.GetType() == raftpb.MsgSnap {
		l.sender.start(m)
		return
	}
	l.filter.trackSent(m)
	l.notices.dispatch(m)
}

// shutDown fails pending requests, wakes all waiters and waits for queued writes and snapshot transfers. The
// group's context must have ended.
func (l *loop) shutDown() {
	l.notices.flush()
	l.proposals.abandon(consensus.ErrShuttingDown)
	l.reads.abandon(consensus.ErrShuttingDown)
	l.members.abandon(consensus.ErrShuttingDown)
	l.inbox.refuseAll()
	last, _ := l.view.leadership.Get()
	l.view.leadership.Set(consensus.Leadership{Term: last.Term, Role: consensus.Follower})
	l.view.leadership.Wake()
	l.stored.Close()
	l.sender.running.Wait()
}
