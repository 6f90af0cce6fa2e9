package loglet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/commithealth"
	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/logletreport"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// maxHandOvers is how often a leader tries to hand over to the preferred leader before it stays.
const maxHandOvers = 3

// outbox holds a member's calls to its leader, the controller and the backend, and what decides when they are due.
type outbox struct {
	toLeader, toController, toBackend, toProcess *caller

	due        bool               // a report is due even if nothing has been synced
	synced     uint64             // in the last report
	applied    uint64             // at the last review
	stuck      commithealth.Spell // the backend's leader is this member, unready and not applying
	hidden     commithealth.Spell // this member leads while clients are not told of its broker
	handedOver time.Time          // when the last hand-over began
	refusals   *atomic.Int32
}

func newOutbox() outbox {
	return outbox{toLeader: newCaller(), toController: newCaller(), toBackend: newCaller(), toProcess: newCaller(), refusals: new(atomic.Int32)}
}

// review tells the leader, the controller and the backend what they need to know. Nothing is lost with a message,
// because the next review says it again.
func (m *member) review(lead consensus.Leadership, now time.Time) {
	backlog := m.checkpoints.backlog()
	progress := m.progress(backlog.synced)
	progress.Checksum = backlog.sum
	starts, newStart := m.starts.report(now)
	progress.Starts = starts
	due := m.outbox.due || backlog.synced != m.outbox.synced || newStart
	m.outbox.due, m.outbox.synced = false, backlog.synced
	orphaned := m.reviewSpell(now) != nil
	var inSync []int32
	switch {
	case m.stop.began:
		m.reviewStopped(due && orphaned, now)
	case m.view.Pipeline != nil:
		inSync = m.reviewAsLeader(progress, backlog, orphaned, now)
	case due:
		m.reportProgress(progress)
		if orphaned {
			s := logletreport.State{Loglet: m.id, Terms: m.machine.terms}
			m.describeOrphan(&s, now)
			m.tellController(s)
		}
		if orphaned && m.view.Leader == metadata.NoLeader {
			m.rescue(now)
		}
	}
	m.handOver(lead, inSync, now)
	status := Status{
		ID: m.id, Backend: m.loglet.Backend, Leader: m.view.Leader, Terms: m.machine.terms, Partitions: len(m.machine.slots),
		Applied: m.machine.index, AppliedBytes: m.machine.bytes, RetainedBytes: m.machine.bytes - backlog.saved.bytes, Broken: progress.Broken,
		State: m.tracker.Observe(func() commithealth.Sample { return m.sample(lead) }),
	}
	m.status.Store(&status)
}

// sample shows a leader only if the partitions can use one, or if the first entry of its term is still to come.
func (m *member) sample(lead consensus.Leadership) commithealth.Sample {
	s := commithealth.Sample{
		Applied: m.machine.gate, Lead: lead, Proposing: m.term != nil && m.term.pipeline.proposing(), Outdated: m.machine.terms < m.loglet.Terms,
	}
	unusable := m.view.Leader == metadata.NoLeader && lead.Term <= m.machine.gate.Term
	if unusable || m.broken != nil {
		s.Lead = consensus.Leadership{}
	}
	return s
}

func (m *member) progress(synced uint64) Progress {
	p := Progress{
		Loglet: m.id, Broker: m.cfg.BrokerID, Replica: m.cfg.ReplicaID, Epoch: m.brokerEpoch(),
		Applied: m.machine.index, Bytes: m.machine.bytes, Synced: synced, SlowSync: m.feed.process.slowestSync(),
	}
	p.Space, p.Room = m.space.report()
	if m.broken != nil {
		p.Broken = m.broken.Error()
	} else if m.machine.lack != nil {
		p.Broken, p.Lacks = m.machine.lack.Error(), m.machine.lacks()
	}
	return p
}

// reportProgress sends a follower's progress, and learns what is stable.
func (m *member) reportProgress(progress Progress) {
	leader := m.view.Leader
	if leader == metadata.NoLeader {
		leader = m.loglet.Leader
	}
	if leader == metadata.NoLeader || leader == m.cfg.BrokerID || m.backend == nil && m.broken == nil {
		return
	}
	if !up(m.img, leader) {
		progress.Fenced = m.img.Index
	}
	m.outbox.toLeader.post(func(ctx context.Context) {
		var o Outlook
		if _, err := m.peers.Call(ctx, leader, progressLane, ProgressCall, progress, &o); err != nil {
			m.log.Debug("cannot report to a loglet's leader", "leader", leader, "error", err)
			return
		}
		m.outlook.Store(&o)
		m.checkpoints.stabilize(o.Stable)
	})
}

// reviewAsLeader tells the controller whatever the image lacks. It returns the members in sync.
func (m *member) reviewAsLeader(own Progress, backlog backlog, orphaned bool, now time.Time) (inSync []int32) {
	m.roster.hear(own, now)
	o := m.roster.outlook(now)
	m.outlook.Store(&o)
	m.checkpoints.stabilize(o.Stable)
	for _, lag := range o.Members {
		if lag.InSync && up(m.img, lag.Broker) {
			inSync = append(inSync, lag.Broker)
		}
		if lag.Silent > m.cfg.silentAfter() && m.reportsBlocked(lag.Broker) {
			m.term.excused = now
		}
	}
	unsavedBytes, unsavedFor := m.machine.bytes-backlog.saved.bytes, time.Duration(0)
	if !backlog.since.IsZero() {
		unsavedFor = min(now.Sub(backlog.since), now.Sub(m.term.excused))
	}
	// The loglet cannot end while there is no controller, and the backend's log must stay bounded.
	m.term.pipeline.block(unsavedBytes/2 > m.cfg.MaxLagBytes)

	l := m.loglet
	s := logletreport.State{Loglet: m.id, Terms: m.machine.terms, Leads: true, InSync: inSync}
	s.Epochs = m.roster.epochs() // first: a member may restart in between
	s.Sealed = m.sealed(now)
	if orphaned {
		m.describeOrphan(&s, now)
	}
	s.Stays = l.Returning && m.outbox.refusals.Load() >= maxHandOvers
	if l.Ending == "" {
		s.Ending = m.roster.whyEnd(o, unsavedBytes, unsavedFor, now.Sub(m.term.excused))
	}
	if l.Terms != s.Terms || l.Leader != m.cfg.BrokerID || !slices.Equal(l.InSync, inSync) || s.Stays || s.Ending != "" || len(s.Sealed) > 0 {
		m.tellController(s)
	}
	return inSync
}

// reportsBlocked reports whether a member's silence says nothing about its backend: its broker is up, and the link to it
// is not.
func (m *member) reportsBlocked(broker int32) bool {
	return up(m.img, broker) && !m.vitals.Reaches(broker)
}

// sealed returns the partitions that may return to in-sync replicas. It waits briefly for members beyond the majority,
// which would otherwise have to rejoin the ISR.
func (m *member) sealed(now time.Time) (sealed []logletreport.Sealed) {
	for _, s := range byNumber(m.machine.leaving) {
		if s.sealed == 0 || len(sealed) == MaxReported {
			continue
		}
		holders, enough, all := m.roster.holders(s.Slot.Number, s.sealed, now)
		if enough && (all || now.Sub(m.term.sealing[s.Slot.Number]) >= m.cfg.ReportInterval) {
			sealed = append(sealed, logletreport.Sealed{Topic: s.Topic, Partition: s.Index, Slot: s.Slot.Number, Holders: holders})
		}
	}
	return sealed
}

func (m *member) tellController(s logletreport.State) {
	spell := m.spell.Load()
	m.outbox.toController.post(func(ctx context.Context) {
		if err := m.report(ctx, logletreport.Report{State: &s}); err != nil {
			m.log.Debug("cannot report a loglet to the controller", "error", err)
		} else if spell != nil {
			spell.heard.Store(true)
		}
	})
}

// handOver gives up the leadership if another member should have it. The warden does so if this broker is at fault.
func (m *member) handOver(lead consensus.Leadership, inSync []int32, now time.Time) {
	named := lead.Leader == m.cfg.ReplicaID && len(m.loglet.Members) > 1 && !m.stop.began
	stuck := m.outbox.stuck.Update(named && m.view.Pipeline == nil && m.machine.index == m.outbox.applied, now)
	m.outbox.applied = m.machine.index
	unlisted := !up(m.img, m.cfg.BrokerID) || m.roster.fencedAfter(m.img.Index)
	hidden := m.outbox.hidden.Update(named && unlisted && !leaving(m.img, m.cfg.BrokerID), now)
	if !m.loglet.Returning || !named {
		m.outbox.refusals.Store(0)
	}
	if !named || now.Sub(m.outbox.handedOver) < m.cfg.ReportInterval {
		return
	}
	preferred := m.loglet.Members[0]
	others := slices.DeleteFunc(slices.Clone(inSync), func(id int32) bool { return id == m.cfg.BrokerID })
	fit := slices.DeleteFunc(slices.Clone(others), func(id int32) bool { return !well(m.img, id) })
	needed := !m.successorCanWin(others)
	if len(fit) > 0 { // a sidelined member is better only than one that cannot serve at all
		others = fit
	}
	successor, resigns := m.takeResignation(fit)
	to, why := consensus.NoLeader, "" // without a successor, the loglet is blocked while this member leads
	switch {
	case m.broken != nil || stuck > max(m.cfg.silentAfter(), slowCommit*m.roster.slowSync(m.feed.process.slowestSync())):
		why = "this broker cannot apply the log"
	case lead.Term == m.machine.gate.Term && m.repeatsEpoch():
		why = "its term would repeat a leader epoch"
	case m.view.Pipeline == nil, needed && !unlisted && m.machine.lack == nil:
		return
	case resigns:
		to, why = successor.ReplicaID, "a partition is damaged on this broker"
	case m.loglet.Returning && slices.Contains(fit, preferred.BrokerID) && !now.Before(m.term.stays):
		to, why = preferred.ReplicaID, "it is the preferred leader"
	case len(others) > 0 && m.machine.lack != nil:
		other, _ := m.loglet.Member(others[0])
		to, why = other.ReplicaID, "this broker lacks a partition"
	case len(others) > 0 && unlisted:
		other, _ := m.loglet.Member(others[0])
		to, why = other.ReplicaID, "clients cannot find this broker"
	default:
		return
	}
	m.outbox.handedOver = now
	backend, refusals := m.backend, m.outbox.refusals
	// A restart is the only way to end the leadership of a backend that cannot transfer it. That costs an election in
	// every loglet that it leads, so a broker that is about to be listed again, or to stop, does without.
	blocking := to == consensus.NoLeader || hidden > m.cfg.silentAfter()
	m.outbox.toBackend.post(func(ctx context.Context) {
		switch err := backend.TransferLeadership(ctx, m.id, to); {
		case err == nil:
			m.log.Info("handed over a loglet", "replica", to, "reason", why)
		case errors.Is(err, consensus.ErrUnsupported) && blocking:
			m.feed.process.restart(fmt.Errorf("it cannot hand over loglet %d, although %s", m.id, why))
		case errors.Is(err, consensus.ErrUnsupported):
			if refusals.Swap(maxHandOvers) < maxHandOvers {
				wake(m.poke)
			}
		default:
			refusals.Add(1)
			m.log.Debug("cannot hand over a loglet", "replica", to, "reason", why, "error", err)
		}
	})
}

// successorCanWin judges an election among this member and the others. It is for a hand-over that can wait, so it
// avoids every member whose recent syncs have taken longer than an election lasts.
func (m *member) successorCanWin(others []int32) bool {
	return m.vitals.Verdict().SuccessorCanWin(grayfailure.Election{
		Leader: m.cfg.BrokerID, Voters: m.loglet.Brokers(),
		Up:   func(id int32) bool { return slices.Contains(others, id) },
		Slow: func(id int32) bool { return m.roster.slowSyncOf(id) > m.cfg.ReportInterval },
	})
}

// up reports whether clients are told of a broker.
func up(img *metadata.Image, id int32) bool {
	b, ok := img.Broker(id)
	return ok && !b.Fenced && !b.InControlledShutdown
}

// leaving reports whether a broker has begun a controlled shutdown.
func leaving(img *metadata.Image, id int32) bool {
	b, ok := img.Broker(id)
	return ok && b.InControlledShutdown
}
