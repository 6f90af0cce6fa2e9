package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/consensustest/faultproxy"
	"github.com/quorate/quorate/core/sleep"
)

const (
	// cutFor is how long a partial failure lasts: ten election timeouts.
	cutFor = 5 * time.Second
	// healLimit is how long a group is given to recover after that.
	healLimit = 10 * time.Second
	// pace is the time between a leader's proposals. It keeps the load low enough for trials to run side by side.
	pace = 50 * time.Millisecond
	// settleLimit is how long a healthy group is given to deliver a proposal everywhere.
	settleLimit = 20 * time.Second
)

// trial is one scenario on one group behind proxies.
type trial struct {
	scenario
	visit    visit
	group    *group
	timeline timeline

	// The outcome. The figures are valid if failed is nil.
	availability
	recovery  time.Duration
	recovered bool
	failed    error
}

// run causes the failure while every replica that claims to lead is given proposals, and then heals the network.
func (t *trial) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	for _, client := range t.group.clients {
		running.Go(func() { t.propose(ctx, client) })
		running.Go(func() { t.watchLeadership(ctx, client) })
	}
	defer t.group.heal()
	if err := t.cut(ctx); err != nil {
		return err
	}
	began, anonymous := time.Now(), t.sentBy(faultproxy.Unknown)
	if !sleep.For(ctx, cutFor) {
		return ctx.Err()
	}
	healed, leaked := time.Now(), t.sentBy(faultproxy.Unknown) > anonymous
	t.group.heal()
	t.recovered = t.awaitEverywhere(ctx, healed, healLimit)
	t.availability, t.recovery = t.timeline.between(began, healed), time.Since(healed)
	for n, client := range t.group.clients {
		if h := client.Health(); h.LastExit != "" {
			return fmt.Errorf("replica %d exited: %s", n+1, h.LastExit)
		}
	}
	if leaked {
		return errors.New("the system did not tell which replica dialled, so traffic passed the cut")
	}
	return ctx.Err()
}

// cut waits until the group is healthy, and then brings about the scenario. An election in between starts it again.
func (t *trial) cut(ctx context.Context) error {
	g := t.group
	for range tries {
		g.heal()
		if !t.awaitEverywhere(ctx, time.Now(), settleLimit) {
			return fmt.Errorf("behind TCP proxies, %d replicas did not deliver a proposal within %v", t.members, settleLimit)
		}
		leader, term := t.leader()
		if leader == consensus.NoLeader {
			continue
		}
		if t.sentBy(leader) == 0 {
			return errors.New("no traffic from its leader was seen at the members' addresses, so there is no link to cut")
		}
		hub := hubOf(t.members, leader, t.visit.round)
		if t.isolatesLeader {
			if err := t.outdate(ctx, hub); err != nil {
				return err
			}
		}
		t.topology(leader, hub).apply(g)
		if _, now := t.leader(); now == term {
			return nil
		}
	}
	return fmt.Errorf("its leader changed %d times before the failure began", tries)
}

// outdate cuts the hub off for just one commit. That is too short for any replica to suspect a failure.
func (t *trial) outdate(ctx context.Context, hub uint64) error {
	without(hub).apply(t.group)
	var missed uint64
	since := time.Now()
	if !await(ctx, settleLimit, func() bool { missed = t.timeline.firstSince(since); return missed > 0 }) {
		return fmt.Errorf("nothing was committed within %v while one follower was cut off", settleLimit)
	}
	ctx, cancel := context.WithTimeout(ctx, settleLimit)
	defer cancel()
	status, err := t.group.clients[hub-1].Status(ctx, consensus.Metadata)
	if err != nil {
		return fmt.Errorf("read the status of replica %d: %w", hub, err)
	}
	if status.LastIndex >= missed {
		return fmt.Errorf("the log of replica %d is not outdated: it has entry %d, which was proposed while it was cut off", hub, missed)
	}
	return nil
}

// leader returns the replica that is ready to lead in the highest term, or NoLeader.
func (t *trial) leader() (id, term uint64) {
	for n, client := range t.group.clients {
		if l, _ := client.LeaderFor(consensus.Metadata); l.Role == consensus.LeaderReady && l.Term >= term {
			id, term = uint64(n+1), l.Term
		}
	}
	return id, term
}

// sentBy returns the number of bytes from a replica that the proxies have forwarded.
func (t *trial) sentBy(from uint64) (bytes uint64) {
	for _, to := range replicaIDs(t.members) {
		bytes += t.group.network.Forwarded(from, to)
	}
	return bytes
}

// awaitEverywhere reports whether every replica delivers, within the limit, a proposal that was sent after a moment.
func (t *trial) awaitEverywhere(ctx context.Context, since time.Time, limit time.Duration) bool {
	return await(ctx, limit, func() bool {
		index := t.timeline.firstSince(since)
		return index > 0 && t.group.witness.everywhere(index)
	})
}

// await reports whether a condition comes true within the limit.
func await(ctx context.Context, limit time.Duration, condition func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !condition() {
		if !sleep.For(ctx, pace/5) {
			return false
		}
	}
	return true
}

// propose acts as one replica's broker until ctx ends. A deposed leader that leaves its proposal unanswered therefore
// does not hold up its successor.
func (t *trial) propose(ctx context.Context, client consensus.Client) {
	var term, accepted uint64
	for sleep.For(ctx, pace) {
		l, _ := client.LeaderFor(consensus.Metadata)
		if l.Role != consensus.LeaderReady {
			continue
		}
		if l.Term != term {
			term, accepted = l.Term, 0
		}
		data, serial := t.group.witness.nextProposal(small)
		sent := time.Now()
		r := client.Propose(ctx, consensus.Proposal{Group: consensus.Metadata, Term: term, Sequence: accepted + 1, Data: data})
		if r.Outcome != consensus.Rejected { // rule P2
			accepted++
		}
		if r.Outcome == consensus.Committed {
			t.group.witness.answer(serial, r.Index)
			t.timeline.committed(sent, r.Index)
		}
	}
}

// watchLeadership records the terms in which a replica leads, until ctx ends.
func (t *trial) watchLeadership(ctx context.Context, client consensus.Client) {
	for {
		l, changed := client.LeaderFor(consensus.Metadata)
		if slices.Contains([]consensus.Role{consensus.Leader, consensus.LeaderReady}, l.Role) {
			t.timeline.leads(l.Term, time.Now())
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// samples returns the figures of a trial that did not fail.
func (t *trial) samples() []Sample {
	of := func(figure string, value float64) Sample {
		return Sample{Measure: t.measure(figure), Contender: t.visit.contender, Round: t.visit.round, Value: value}
	}
	wait, heal := of(waitFigure, t.longest.Seconds()), of(healFigure, t.recovery.Seconds())
	if t.stuck {
		wait.Value, wait.Never = cutFor.Seconds(), true
	}
	if !t.recovered {
		heal.Value, heal.Never = healLimit.Seconds(), true
	}
	return []Sample{wait, of(shareFigure, 100*t.share), of(leadersFigure, float64(t.leaders)), heal}
}
