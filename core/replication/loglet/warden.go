package loglet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/metadata"
)

const (
	// maxDoublings bounds how far a warden's pauses and its patience grow.
	maxDoublings = 5
	// slowCommit is how many syncs a commit may take. Both the leader and a follower may be in the middle of one.
	slowCommit = 4
)

// A warden makes a member give up a leadership that it cannot use. It has its own goroutine, because the member's may be
// what is stuck.
type warden struct {
	*shared
	member *member // only the parts that are safe for concurrent use
	log    *slog.Logger

	unready  commithealth.Spell // the member leads without having committed the term's first entry, or without a majority
	attempts int                // to step down, since the last quiet spell
	failures int                // of those, in a row
	tried    time.Time          // when the last one ended
}

// A stepDownInput is what a warden knows about its leader at one instant.
type stepDownInput struct {
	stalled   time.Duration // since anything that is pending was committed
	slowSync  time.Duration // see roster.slowSync
	unfit     error         // the verdict on this broker, or nil
	cutOff    bool          // this broker's links reach no majority of the members
	needed    bool          // no successor can win without this member
	successor uint64        // the replica that can do better, or consensus.NoLeader
}

func (w *warden) run(ctx context.Context) {
	tick := time.NewTicker(w.cfg.ReportInterval / 2)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		backend, _ := w.member.feed.process.backend.Get()
		if backend == nil {
			w.unready = commithealth.Spell{}
			continue
		}
		now := time.Now()
		if now.Sub(w.tried) > 2*w.cfg.MaxLagTime {
			w.attempts, w.failures = 0, 0
		}
		in := w.observe(ctx, *backend, now)
		if why, _ := w.decide(in); why != nil && now.Sub(w.tried) >= w.cfg.ReportInterval<<min(w.attempts, maxDoublings) {
			w.stepDown(ctx, *backend, in)
		}
	}
}

// observe returns the zero stepDownInput unless the member leads.
func (w *warden) observe(ctx context.Context, backend Backend, now time.Time) (in stepDownInput) {
	lead, _ := backend.LeaderFor(w.member.id)
	named := lead.Leader == w.cfg.ReplicaID
	shown, _ := w.member.feed.guard.Wrap(backend).LeaderFor(w.member.id)
	in.stalled = w.unready.Update(named && shown.Role != consensus.LeaderReady, now)
	if !named {
		return in
	}
	if pipeline := w.member.pipeline.Load(); pipeline != nil && pipeline.term == lead.Term {
		in.stalled = max(in.stalled, pipeline.stalled(now))
	}
	img, l := w.member.inbox.newest()
	if _, stopped := w.cfg.Findings.Current().Stop(img.Lineage, l.ID); stopped { // no other leader would do better
		return stepDownInput{}
	}
	verdict := w.vitals.Verdict()
	in.needed = !verdict.SuccessorCanWin(grayfailure.Election{
		Leader: w.cfg.BrokerID, Voters: l.Brokers(), Unfit: true,
		Up: func(id int32) bool { return up(img, id) },
	})
	reached := 0
	for _, id := range l.Brokers() {
		if id == w.cfg.BrokerID || w.vitals.Reaches(id) {
			reached++
		}
	}
	in.cutOff = reached < metadata.Majority(len(l.Members))
	in.slowSync = w.member.roster.slowSync(w.member.feed.process.slowestSync())
	in.successor = w.member.roster.successor(func(id int32) bool { return well(img, id) || (!up(img, id) && verdict.Idle[id]) })
	in.unfit = w.vitals.Check(ctx)
	return in
}

// decide returns why the leader has to step down, or nil. blocked reports that the loglet takes no writes meanwhile.
//
// A stall that nothing explains may be the followers' fault, or everyone's. It is borne for longer, in proportion to the
// members' syncs, and for twice as long after each attempt.
func (w *warden) decide(in stepDownInput) (why error, blocked bool) {
	patience := max(w.cfg.stalledAfter(), slowCommit*in.slowSync) << min(w.attempts, maxDoublings)
	halted := in.stalled > 2*w.cfg.ReportInterval
	switch {
	case in.successor == consensus.NoLeader, in.needed: // a slow disk would cast the deciding vote too late
		return nil, false
	case in.unfit != nil:
		return in.unfit, halted || in.cutOff // a backend takes no writes while it tries to transfer over bad links
	case halted && in.cutOff:
		return errors.New("proposals are not committed, and most members cannot be reached"), true
	case in.stalled > patience:
		return errors.New("proposals are not committed"), true
	}
	return nil, false
}

// allSlow reports whether slow disks are all that is known against the leader. An election might then never finish.
func (w *warden) allSlow(in stepDownInput) bool {
	return in.unfit == nil && !in.cutOff && in.slowSync > w.cfg.ReportInterval
}

// stepDown asks the backend to transfer the leadership, and restarts it if that does not help. A transfer needs the very
// disk and links that may be at fault. A restart costs an election in every loglet that the backend leads, so a leader
// that still commits gets a second chance.
func (w *warden) stepDown(ctx context.Context, backend Backend, in stepDownInput) {
	why, blocked := w.decide(in)
	to, limit := in.successor, w.cfg.silentAfter()
	if blocked { // the backend knows best whose log is longest
		to, limit = consensus.NoLeader, w.cfg.ReportInterval
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err := backend.TransferLeadership(limited, w.member.id, to)
	still, blocked := w.decide(w.observe(ctx, backend, time.Now()))
	w.attempts, w.failures, w.tried = w.attempts+1, w.failures+1, time.Now()
	switch {
	case err == nil:
		w.failures = 0
		w.log.Info("handed over a loglet", "replica", to, "reason", why)
	case still == nil || ctx.Err() != nil:
		w.failures = 0
	case (blocked || w.failures > 1) && !w.allSlow(in):
		w.failures = 0
		w.member.feed.process.forceStepDown(backend, fmt.Errorf("it cannot hand over loglet %d (%w), although %w", w.member.id, err, why))
	default:
		w.log.Debug("cannot hand over a loglet", "replica", to, "reason", why, "error", err)
	}
}
