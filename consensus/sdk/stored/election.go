package stored

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/quorate/quorate/consensus"
)

// run watches the head, and leads whenever it can take the log over. It ends when the group is closed.
func (g *group) run() {
	defer close(g.stopped)
	for again := true; again; again = pause(g.life, g.log.timing.poll) {
		g.step()
		won, err := g.look()
		g.problem.set(err)
		if won != nil {
			g.lead(won)
		}
	}
}

// look reads the head once, and publishes who leads. It returns a head if this replica has begun a term with it.
func (g *group) look() (won *head, problem error) {
	asked := time.Now()
	h, err := g.refresh(g.life)
	err = g.trackLoss(err)
	if err != nil {
		g.follow(false)
		if g.hasNoLogYet(err) {
			return nil, nil
		}
		g.setback.explain(err)
		return nil, err
	}
	g.setback.observe(h, 0, g.log.timing.steady)
	// The time of the question counts, because a late answer says nothing about the leader (rule V4).
	overdue := g.view.unchangedFor(h, asked) > g.log.timing.lease
	g.follow(!overdue)
	if err := g.gapProblem(); err != nil {
		return nil, err
	}
	vacant := overdue || h.leader == g.self
	if !vacant || g.joined || !g.isVoter(h) {
		return nil, nil
	}
	won, err = g.takeOver(h)
	if err != nil && g.life.Err() == nil {
		g.setback.record(err, 0, h.term)
	}
	return won, err
}

// trackLoss records a loss that refresh has returned, and forgets one that has been undone. It returns the problem that remains.
func (g *group) trackLoss(refreshed error) error {
	switch {
	case g.joined:
		return refreshed
	case errors.Is(refreshed, errLost):
		if err := g.loss.record(g.view.seen().end()); err != nil {
			return fmt.Errorf("%w; this replica cannot record that: %w", refreshed, err)
		}
	case refreshed == nil && g.loss.entry.Load() != nil:
		return g.loss.forget()
	}
	return refreshed
}

// takeOver begins the next term. Of several replicas that try, only one finds h in the store, and none does if the leader has
// written since.
func (g *group) takeOver(h *head) (won *head, _ error) {
	next := h.takenOver(g.self)
	// Terms that end before their first commit would otherwise fill the head with their no-ops.
	if entriesBytes(next.tail) > 3*g.log.maxTailBytes()/2 {
		if err := g.log.spill(g.life, next); err != nil {
			return nil, err
		}
	}
	err := g.log.replaceHead(g.life, g.log.timing.head, h, next)
	if errors.Is(err, ErrConflict) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	g.view.observe(next, nil)
	return next, nil
}

// follow publishes the newest term, with its leader if that is another replica and counts as alive.
func (g *group) follow(alive bool) {
	h := g.view.seen()
	lead := consensus.Leadership{Term: h.term}
	if alive && h.term > 0 && h.leader != g.self {
		lead.Leader = h.leader
	}
	g.leadership.Set(lead)
}

// lead returns when the term that began with won has ended, and all its proposals have their outcomes.
func (g *group) lead(won *head) {
	g.inbox.open(won.term)
	g.leadership.Set(consensus.Leadership{Term: won.term, Leader: g.self, Role: consensus.LeaderReady, ReadyIndex: won.last})
	g.setback.observe(won, 0, g.log.timing.steady)
	newLeader(g, won).run()
}

// endTerm steps down, and answers all proposals. undecided are those of the write that failed.
func (g *group) endTerm(term uint64, undecided []proposal, err error) {
	if g.life.Err() == nil {
		g.setback.record(err, proposalBytes(undecided), term+1)
	}
	g.follow(false) // first, so that the host does not propose again in this term
	for _, p := range undecided {
		// Even after a conflict: a driver's library may have repeated the write, and met its own first attempt.
		p.done(consensus.Result{Outcome: consensus.Unknown, Err: consensus.ErrLeadershipLost})
	}
	for _, p := range g.inbox.shut() {
		p.done(consensus.Result{Outcome: consensus.Rejected, Err: consensus.ErrNotLeader})
	}
	if g.life.Err() == nil {
		slog.Warn("no longer leading", "log", g.log.name(), "term", term, "error", err)
	}
}
