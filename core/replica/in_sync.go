package replica

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/log"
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
}

// isrState is what the two roles share.
type isrState struct {
	*localReplica

	// mu guards both roles, so that a change of leadership cannot interleave with their work. It is taken
	// before the log's locks. The next two fields are written under it and read without it.
	mu            sync.Mutex
	leadership    atomic.Pointer[leadership]
	highWatermark atomic.Int64 // only a follower's truncation lowers it
}

func newInSyncReplicas(local *localReplica) *inSyncReplicas {
	r := &inSyncReplicas{isrState: isrState{localReplica: local}}
	r.leader.isrState, r.follower.isrState = &r.isrState, &r.isrState
	return r
}

// inSyncOf returns a partition's replication if it is this one. It is for the ISR's background work,
// never for a request.
func inSyncOf(p *Partition) (*inSyncReplicas, bool) {
	r, ok := p.replication.(*inSyncReplicas)
	return r, ok
}

func (r *inSyncReplicas) Leadership() *leadership { return r.leadership.Load() }
func (r *inSyncReplicas) HighWatermark() int64    { return r.highWatermark.Load() }
func (r *inSyncReplicas) Followers() followers    { return &r.leader }
func (r *inSyncReplicas) Expired()                { r.follower.positionChanged() }

// Restore clamps the high watermark to the durable part of the log.
func (r *inSyncReplicas) Restore(checkpointed int64) {
	r.highWatermark.Store(max(r.log.Start(), min(checkpointed, r.log.Durable())))
}

func (r *inSyncReplicas) Retire() {
	r.mu.Lock()
	r.leader.track(r.leadership.Swap(nil), nil, time.Time{})
	r.mu.Unlock()
	r.wakeAll()
}

func (r *inSyncReplicas) Admit(l *leadership, acks int16) error {
	if acks == AcksAll && l.underMinISR() {
		return protocol.Errorf(protocol.NotEnoughReplicas, "%s has %d in-sync replicas, min.insync.replicas is %d", r, len(l.isr), l.minISR())
	}
	return nil
}

// Append wakes the followers' fetches before the records are durable, so that they replicate during the
// leader's sync.
func (r *inSyncReplicas) Append(l *leadership, batches []byte, opts log.AppendOptions) (log.Appended, error) {
	a, err := r.log.AppendAsLeader(l.epoch, batches, opts)
	if err != nil {
		return a, r.logError("append to", err)
	}
	r.subscribers.notifyFollowers()
	// Records that are not safe yet are left to Synced. Ask the log rather than l, because the sync mode
	// may have changed while the append waited.
	if r.log.Safe() >= a.End {
		r.chores.Appended(l.settings.flush, a.End)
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

// Acked must not be called with mu held.
//
// It loads the offset before the leadership. An offset seen during the append's epoch must then cover
// the append's own records. In the opposite order, a new leader's records could be mistaken for them.
func (r *inSyncReplicas) Acked(a Appended, acks int16) (done bool, err error) {
	reached := r.log.Safe()
	if acks == AcksAll {
		reached = r.highWatermark.Load()
	}
	l, err := r.checkLeader(r.leadership.Load(), -1)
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
		return true, nil
	case acks == AcksAll && l.underMinISR():
		return true, protocol.Errorf(protocol.NotEnoughReplicasAfterAppend, "%s has %d in-sync replicas left, min.insync.replicas is %d", r, len(l.isr), l.minISR())
	}
	return false, nil
}

func (r *inSyncReplicas) Await(ctx context.Context, a Appended, acks int16) (done bool, err error) {
	on := &r.waiters.safe
	if acks == AcksAll {
		on = &r.waiters.highWatermark
	}
	c := make(chan struct{}, 1)
	on.add(c, a.End)
	defer on.remove(c)
	for {
		if done, err := r.Acked(a, acks); done {
			return true, err
		}
		select {
		case <-c:
		case <-ctx.Done():
			return false, nil
		}
	}
}

// raiseHighWatermark reports whether it moved the high watermark. The caller holds mu, and wakes the
// waiters after releasing it.
func (r *isrState) raiseHighWatermark(to int64) bool {
	if to <= r.highWatermark.Load() {
		return false
	}
	r.highWatermark.Store(to)
	r.log.DecideTransactions(to)
	return true
}
