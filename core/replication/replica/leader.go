package replica

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/core/replication/replica/isr"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
)

// leaderRole is the part of inSyncReplicas that is active while this broker leads. Package isr makes the
// decisions; leaderRole supplies their input and carries them out.
type leaderRole struct {
	*isrState

	followers isr.Tracker // guarded by mu; empty unless this broker leads
	disputed  bool        // guarded by mu; it began to lead with a dispute; see dispute
	// admitsUntil is when acks=1 stops waiting for a pending expansion of the ISR; zero without one.
	admitsUntil monotonic.Instant
}

func (lr *leaderRole) view(l *leadership, now time.Time) isr.View {
	return isr.View{
		Now: now, Brokers: lr.host.images.Current(), Links: lr.host.vitals, HandingOver: lr.host.handover.expected(),
		Disks:  lr.localReplica,
		Leader: l.leader, Replicas: l.replicas, ISR: l.isr, HasELR: len(l.elr) > 0, PartitionEpoch: l.partitionEpoch,
		EpochStart: l.epochStart, HighWatermark: lr.highWatermark.Load(), Safe: lr.log.Safe(), End: lr.log.End(),
		MinISR: l.minISR(), CountDurable: l.syncMode() == log.SyncAlways,
		MaxLag: lr.host.cfg.ReplicaLagTimeMax, MaxSilence: lr.host.cfg.silentAfter(),
	}
}

// track adjusts the followers to a leadership that is about to be published. prev is nil for the first
// leadership, and next is nil when the partition is retired. The caller holds mu.
func (lr *leaderRole) track(prev, next *leadership, now time.Time) {
	if next == nil || !next.mine {
		lr.followers = isr.Tracker{}
		return
	}
	v := lr.view(next, now)
	if prev == nil || prev.epoch != next.epoch {
		lr.followers = isr.NewTracker(&v)
		lr.disputed = lr.host.risks.Disputed(lr.key.dirID())
		return
	}
	lr.followers.Update(prev.isr, &v)
}

// advanceHighWatermark raises the high watermark as far as the followers allow.
func (lr *leaderRole) advanceHighWatermark(now time.Time) { lr.decide(now, false) }

// reviewISR is like advanceHighWatermark, but also proposes any ISR change that is due.
func (lr *leaderRole) reviewISR(now time.Time) { lr.decide(now, true) }

// decide depends only on the current state, so it may be called at any time. It does nothing unless this
// broker leads.
func (lr *leaderRole) decide(now time.Time, propose bool) {
	lr.mu.Lock()
	l := lr.current()
	if l == nil || !l.mine || l.withheld {
		lr.mu.Unlock()
		return
	}
	v := lr.view(l, now)
	if lr.disputed {
		lr.settleDispute(l)
	}
	d := lr.followers.Decide(&v)
	moved := lr.raiseHighWatermark(d.HighWatermark)
	pending := propose && lr.followers.Propose(d, &v)
	lr.noteAdmission(l, now)
	lr.mu.Unlock()
	if moved {
		lr.highWatermarkMoved(d.HighWatermark)
	}
	if d.Delayed {
		lr.host.isr.delayed.keep(lr)
	}
	if pending {
		lr.host.isr.pending.add(lr)
	}
}

// settleDispute ends the dispute once the followers in sync have all that this replica had when it began to lead. The ISR
// alone proves nothing: the leader that lacked the records may never have left it. The caller holds mu.
func (lr *leaderRole) settleDispute(l *leadership) {
	if len(l.isr) > 1 && !slices.ContainsFunc(l.isr, func(id int32) bool { return id != l.leader && lr.followers.Position(id).End < l.epochStart }) {
		lr.disputed = false
		lr.host.risks.NoteDispute(lr.key.dirID(), false)
	}
}

// followerFetched records a follower's position and acts on it. The caller has verified, under the
// leadership l, that the follower's log is a prefix of this one.
func (lr *leaderRole) followerFetched(l *leadership, r ReadRequest, now time.Time) {
	pos := isr.Position{Start: r.LogStart, End: r.Offset, Durable: r.DurableEnd, BrokerEpoch: r.Replica.Epoch, PartitionEpoch: r.PartitionEpoch}
	lr.mu.Lock()
	current, v := lr.current(), lr.view(l, now)
	recorded := current != nil && current.epoch == l.epoch && lr.followers.Record(r.Replica.ID, pos, &v)
	start := lr.followers.Position(r.Replica.ID).Start
	lr.mu.Unlock()
	if recorded {
		lr.waiters.start.reached(start)
		lr.reviewISR(now)
	}
}

// attend lets a session's fetches count for a follower while the partition is idle. It reports false unless
// the follower has every record.
func (lr *leaderRole) attend(id int32, w *Watched, fetchBegan time.Time) bool {
	lr.mu.Lock()
	defer lr.mu.Unlock()
	l := lr.current()
	if l == nil {
		return false
	}
	v := lr.view(l, fetchBegan)
	return lr.followers.Attend(id, (*presence)(w), &v)
}

// checkFollower returns an error unless the follower is assigned and its registration is current.
func (lr *leaderRole) checkFollower(l *leadership, r Follower) error {
	if l.onLoglet() || r.ID == l.leader || !slices.Contains(l.replicas, r.ID) {
		return protocol.Errorf(protocol.NotLeaderOrFollower, "broker %d is not a follower of %s", r.ID, lr)
	}
	b, ok := lr.host.images.Current().Broker(r.ID)
	if ok && r.Epoch >= 0 && r.Epoch < b.Epoch {
		return protocol.Errorf(protocol.NotLeaderOrFollower, "epoch %d of broker %d is stale; the current epoch is %d", r.Epoch, r.ID, b.Epoch)
	}
	if ok && b.Fenced && l.settings.compacts && !l.inISR(r.ID) { // markerRetention relies on it copying nothing
		return protocol.Errorf(protocol.NotLeaderOrFollower, "broker %d is fenced", r.ID)
	}
	return nil
}

// lacksAll reports whether a follower has an empty log that starts after the leader's and after the tiered records, as a crash
// during a reset leaves it. It must copy the earlier records before it counts. A current or proposed
// ISR member is exempt: it has deleted them legitimately.
func (lr *leaderRole) lacksAll(r ReadRequest) bool {
	if r.LogStart != r.Offset || r.LogStart <= lr.bounds().needed() {
		return false
	}
	lr.mu.Lock()
	defer lr.mu.Unlock()
	l, id := lr.current(), r.Replica.ID
	return l != nil && !l.inISR(id) && !slices.Contains(lr.followers.Proposed(), id)
}

// isrRequest returns the ISR change to request now. The other results are those of isr.Tracker.Send.
func (lr *leaderRole) isrRequest(now time.Time) (req kmsg.AlterPartitionRequestTopicPartition, wait time.Duration, ok bool) {
	lr.mu.Lock()
	defer lr.mu.Unlock()
	l := lr.current()
	if l == nil { // the tracker is about to be forgotten
		return req, 0, false
	}
	proposal, wait, ok := lr.followers.Send(now)
	if !ok {
		return req, wait, false
	}
	req = kmsg.NewAlterPartitionRequestTopicPartition()
	req.Partition, req.LeaderEpoch, req.PartitionEpoch = lr.key.partition, l.epoch, proposal.PartitionEpoch
	for _, id := range proposal.ISR {
		// The controller refuses a member that has registered again since it fetched (KIP-903).
		member := kmsg.NewAlterPartitionRequestTopicPartitionNewEpochISR()
		member.BrokerID, member.BrokerEpoch = id, lr.followers.Position(id).BrokerEpoch
		if id == lr.host.cfg.BrokerID {
			member.BrokerEpoch = lr.host.brokerEpoch()
		}
		req.NewEpochISR = append(req.NewEpochISR, member)
	}
	return req, 0, true
}

// isrAnswered handles the controller's response to an ISR change. A success takes effect with the image
// that contains it.
func (lr *leaderRole) isrAnswered(partitionEpoch int32, code protocol.ErrorCode, now time.Time) {
	if code == protocol.None {
		return
	}
	lr.mu.Lock()
	proposed, refused := lr.followers.Proposed(), lr.followers.Answer(partitionEpoch, code, now)
	lr.mu.Unlock()
	lr.logger.Debug("controller refused in-sync replicas", "isr", proposed, "code", code.String())
	if refused {
		lr.advanceHighWatermark(now) // it no longer waits for the refused follower
	}
}
