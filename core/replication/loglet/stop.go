package loglet

import (
	"context"
	"errors"
	"time"

	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/logletreport"
)

// stop is a member's part in stopping a loglet whose members differ. Unlike a member that cannot apply the log, it does
// not ask for the loglet to end: the others would go on, and in-sync replicas would hide the difference.
type stop struct {
	began    bool
	mismatch *logchecksum.Mismatch // that this member has found, and not yet registered
	caughtUp bool                  // before it began, the member had applied the log up to the term of a leader
}

// refuse stops the loglet if err is a mismatch, and reports whether it is.
func (m *member) refuse(err error) bool {
	mismatch, ok := errors.AsType[*logchecksum.Mismatch](err)
	if ok {
		m.stop.mismatch = mismatch
		m.halt(mismatch)
	}
	return ok
}

// heedStop registers this member's mismatch, and obeys the findings of others. It reports whether it has halted the
// member.
func (m *member) heedStop() bool {
	if mismatch := m.stop.mismatch; mismatch != nil && m.img.Lineage != 0 { // the leader's image may have been newer
		m.cfg.Findings.Add(mismatch.Stop(m.img.Lineage, m.id, m.loglet.Backend, m.cfg.BrokerID))
		m.stop.mismatch = nil
	}
	found, ok := m.cfg.Findings.Current().Stop(m.img.Lineage, m.id)
	if !ok || m.stop.began {
		return false
	}
	m.halt(errors.New(found.String()))
	return true
}

func (m *member) halt(why error) {
	m.stop.began, m.broken, m.pending = true, why, delivery{}
	m.checkpoints.use(nil) // a snapshot would let the backend trim its log
	wake(m.poke)
}

// reviewStopped prepares for the operator's unclean election. The partitions know by now that they have no leader.
func (m *member) reviewStopped(due bool, now time.Time) {
	secured := m.cfg.Findings.Current().HasSuspects(m.img.Lineage, m.id)
	if !secured && m.img.Lineage != 0 && len(m.machine.slots) > 0 {
		m.secure()
	}
	if due {
		s := logletreport.State{Loglet: m.id, Terms: m.machine.terms}
		m.describeOrphan(&s, now)
		s.Unread, s.Abandoned = !secured, false // not even unclean.leader.election.enable may choose a history
		m.tellController(s)
	}
}

// secure makes the partitions independent of the backend's log, which no restart will replay, and then registers their
// suspect records. If the member has stopped before it had caught up, a crash may have taken acknowledged records from
// them. It then searches that log, as far as the checksums match.
func (m *member) secure() {
	lineage, caughtUp := m.img.Lineage, m.stop.caughtUp
	var slots []Change
	for _, s := range byNumber(m.machine.slots) {
		slots = append(slots, s.Change)
	}
	m.outbox.toProcess.post(func(ctx context.Context) {
		if m.cfg.Findings.Current().HasSuspects(lineage, m.id) || !caughtUp && !m.search(ctx, new(spell), slots) {
			return
		}
		if syncAll(ctx, slots) != nil && ctx.Err() != nil { // a partition reports its own failure
			return
		}
		var suspects []logchecksum.Suspect
		for _, s := range slots {
			suspects = append(suspects, logchecksum.Suspect{
				Lineage: lineage, Group: m.id, Topic: s.Topic, Partition: s.Index, From: s.Partition.Settled(), Epoch: s.Partition.Copy().LastEpoch,
			})
		}
		m.cfg.Findings.AddSuspects(suspects)
	})
}
