package replica

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/sleep"
)

// A record above the high watermark may have been acknowledged with acks=1. A leader that expects to be replaced lets its
// followers copy such records first. If it is replaced too early, it sets them aside before it truncates.

// handoverPoll is how often a leader checks whether its followers have caught up.
const handoverPoll = 10 * time.Millisecond

// handover holds the reasons for which a broker expects to lose its leaderships.
type handover struct {
	ill, stopping atomic.Bool
	ackedEarly    atomic.Bool // since the last call of AckedEarly
}

func (h *handover) expected() bool { return h.ill.Load() || h.stopping.Load() }

// HoldAcks implements grayfailure.Leaders.
func (m *Manager) HoldAcks(hold bool) {
	held := m.handover.ill.Swap(hold)
	if held && !hold {
		for p := range trie.Values(m.partitions.current()) {
			p.waiters.safe.all()
		}
	}
}

// AckedEarly implements grayfailure.Leaders.
func (m *Manager) AckedEarly() bool { return m.handover.ackedEarly.Swap(false) }

// Unreplicated implements grayfailure.Leaders.
func (m *Manager) Unreplicated() (records int64) {
	for p := range trie.Values(m.partitions.current()) {
		l := p.inSync.current()
		if l != nil && l.mine && l.canHandOver() {
			records += max(0, max(p.inSync.acknowledged.Load(), l.epochStart)-p.highWatermark.Load())
		}
	}
	return records
}

// PrepareToStop permanently makes acks=1 wait for the followers in sync. It returns once they have all earlier records,
// or after limit.
func (m *Manager) PrepareToStop(ctx context.Context, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	m.handover.stopping.Store(true)
	for m.Unreplicated() > 0 {
		if !sleep.For(ctx, handoverPoll) {
			m.log.Warn("stopping before the followers have copied all acknowledged records", "records", m.Unreplicated())
			return
		}
	}
}

// canHandOver reports whether the ISR has a successor, whose progress the high watermark shows.
func (l *leadership) canHandOver() bool { return len(l.isr) > 1 && !l.underMinISR() }

// holdsAcks reports whether acks=1 waits for the high watermark, because the controller may replace this leader at any
// moment. A sidelining or a move can last, so it then waits for no follower that is out of reach.
func (r *inSyncReplicas) holdsAcks(l *leadership) bool {
	expected, planned := r.host.handover.expected(), r.planned.Load()
	if expected && l.canHandOver() || planned != nil && l.epoch <= planned.epoch {
		return true
	}
	self, registered := r.host.images.Current().Broker(l.leader)
	if !expected && !l.movingAway && (!registered || self.Sidelined == "") {
		return false
	}
	if l.underMinISR() { // the follower that joins may take over in the same decision
		return time.Now().Before(r.leader.admitsUntil.Load())
	}
	return !slices.ContainsFunc(l.isr, func(id int32) bool { return !r.host.vitals.Reaches(id) })
}

// noteAdmission keeps admitsUntil up to date. The caller holds mu.
func (lr *leaderRole) noteAdmission(l *leadership, now time.Time) {
	if len(lr.followers.Proposed()) <= len(l.isr) {
		lr.admitsUntil.Clear()
		return
	}
	lr.admitsUntil.CompareAndSwap(time.Time{}, now.Add(lr.host.cfg.ReplicaLagTimeMax))
}

// acknowledge notes that an append above the high watermark is about to be acknowledged. It fails if the leader epoch has
// ended meanwhile, because keepAcknowledged may then have missed the append.
func (r *inSyncReplicas) acknowledge(a Appended) error {
	for end := r.acknowledged.Load(); end < a.End; end = r.acknowledged.Load() {
		r.acknowledged.CompareAndSwap(end, a.End)
	}
	if !r.host.handover.ackedEarly.Load() { // all partitions share it, so writes are kept rare
		r.host.handover.ackedEarly.Store(true)
	}
	l := r.leadership.Load()
	if l == nil || l.epoch != a.LeaderEpoch {
		return r.notLeader()
	}
	return nil
}

// keepAcknowledged begins a dispute if the next leader may lack acknowledged records. Call it after the leadership has
// ended, with mu held.
func (r *inSyncReplicas) keepAcknowledged() {
	acknowledged := r.acknowledged.Swap(0)
	unreplicated := acknowledged > r.highWatermark.Load()
	if unreplicated {
		r.dispute.note()
	}
}
