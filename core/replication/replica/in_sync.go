package replica

import (
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
)

// inSyncReplicas is Kafka's replication. The controller elects the leader, followers fetch from it, and a
// record is committed once every member of the ISR has it.
//
// Producers and consumers do not wait for its mutex to append or read. They load the leadership and the
// high watermark, and the log orders appends and refuses those from an old epoch.
type inSyncReplicas struct {
	isrState

	leader   leaderRole   // tracks followers, advances the high watermark and proposes ISR changes
	follower followerRole // copies the leader's log and reports what is durable
	writing  atomic.Int32 // writes under way; see beginWrite
	// acknowledged is the end of what this leader has acknowledged ahead of the high watermark, or 0.
	acknowledged atomic.Int64
	planned      atomic.Pointer[plannedHandover]
}

// isrState is what the two roles share.
type isrState struct{ *localReplica }

// current returns the leadership, or nil unless in-sync replicas decide. Both roles do nothing while it is nil.
func (r *isrState) current() *leadership {
	if l := r.leadership.Load(); l != nil && !l.onLoglet() {
		return l
	}
	return nil
}

func newInSyncReplicas(local *localReplica) *inSyncReplicas {
	r := &inSyncReplicas{localReplica: local}
	r.leader.isrState, r.follower.isrState = &r.isrState, &r.isrState
	return r
}

// forget drops what a leader knew about its followers, after in-sync replicas have ceased to decide.
func (r *inSyncReplicas) forget() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leader.track(nil, nil, time.Time{})
}

func (r *inSyncReplicas) Compactable() int64 { return r.highWatermark.Load() }

// beginWrite returns a heldError, or else counts a write until the caller subtracts it from writing. A join sets its hold
// before it reads the count, so one of the two sees the other.
func (r *inSyncReplicas) beginWrite() error {
	r.writing.Add(1)
	if l := r.leadership.Load(); l != nil && (l.held || l.onLoglet()) {
		r.writing.Add(-1)
		return heldError{}
	}
	return nil
}

func (r *inSyncReplicas) Admit(l *leadership, acks int16) error {
	if l.awaitsAll(acks) && l.underMinISR() {
		return protocol.Errorf(protocol.NotEnoughReplicas, "%s has %d in-sync replicas, min.insync.replicas is %d", r, len(l.isr), l.minISR())
	}
	return nil
}

// Append wakes the followers' fetches before the records are durable, so that they replicate during the
// leader's sync.
func (r *inSyncReplicas) Append(l *leadership, batches []byte, opts log.AppendOptions) (log.Appended, error) {
	if err := r.beginWrite(); err != nil {
		return log.Appended{}, err
	}
	defer r.writing.Add(-1)
	defer r.host.leaderSteps.End(r.host.leaderSteps.Begin())
	a, err := r.log.AppendAsLeader(l.epoch, batches, opts)
	if err != nil {
		return a, r.logError("append to", err)
	}
	r.subscribers.notifyFollowers()
	// Records that are not safe yet are left to Synced. Ask the log rather than l, because the sync mode
	// may have changed while the append waited.
	if r.log.Safe() >= a.End {
		r.chores.Appended(l.flushPolicy(), a.End)
		r.waiters.safe.reached(a.End)
		r.leader.advanceHighWatermark(time.Now())
	}
	return a, nil
}

// Synced completes acks=1, and lets a leader advance the high watermark or a follower report its progress.
func (r *inSyncReplicas) Synced(now time.Time) {
	r.waiters.safe.reached(r.log.Safe())
	r.leader.advanceHighWatermark(now)
	r.follower.reportDurable()
}

// Expired makes a follower send its new log start with the next fetch.
func (r *inSyncReplicas) Expired() { r.follower.positionChanged() }

// Acked must not be called with mu held.
//
// It loads the offset before the leadership. An offset seen during the append's epoch must then cover
// the append's own records. In the opposite order, a new leader's records could be mistaken for them.
func (r *inSyncReplicas) Acked(a Appended, acks int16) (done bool, err error) {
	reached, mark := r.log.Safe(), r.highWatermark.Load()
	l, err := r.checkLeader(r.leadership.Load(), -1)
	if err == nil && (l.awaitsAll(acks) || len(l.replicas) > 1 && r.holdsAcks(l)) {
		reached = mark
	}
	switch {
	case err != nil:
		return true, err
	case l.epoch != a.LeaderEpoch:
		return true, r.notLeader()
	case reached >= a.End:
		// If only the leader is in sync, a client expects to read what was acknowledged, as it can in
		// Kafka. The commit log may not have called Synced yet.
		if len(l.isr) == 1 && r.highWatermark.Load() < a.End {
			r.leader.advanceHighWatermark(time.Now())
		}
		if r.highWatermark.Load() < a.End {
			return true, r.acknowledge(a)
		}
		return true, nil
	case l.awaitsAll(acks) && l.underMinISR():
		return true, protocol.Errorf(protocol.NotEnoughReplicasAfterAppend, "%s has %d in-sync replicas left, min.insync.replicas is %d", r, len(l.isr), l.minISR())
	}
	return false, nil
}
