package replica

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/storage/log"
)

// onLoglet is the replication of a partition during one stay on a loglet. The loglet's leader leads it, and a record
// is committed once the backend has committed it. This file is the side of requests and images; loglet_apply.go is
// that of the loglet.
type onLoglet struct {
	*localReplica
	slot    metadata.Slot // as of the join
	settled atomic.Int64  // every member has the records before this offset durably
	// unsavedDispute reports that the next commit must wait for the dispute that doubtStore has begun.
	unsavedDispute atomic.Bool

	// Guarded by mu.
	image     *leadership // what the metadata says; nil once the partition has left
	view      loglet.View // what this broker's member has applied; Terms is -1 until it says
	inherited int32       // the epoch in which this broker carried its leadership into the loglet, or -1
	proposed  int64       // the furthest start that this broker has proposed
	moved     movedStart
	onStore   bool // what the last Cut has said; one precedes the first Commit after a restart
}

// movedStart is the furthest deletion of records that this member has applied.
type movedStart struct {
	offset int64
	index  uint64 // in the loglet
	before int64  // this member's start when every member had last synced
}

func newOnLoglet(local *localReplica, slot metadata.Slot) *onLoglet {
	return &onLoglet{localReplica: local, slot: slot, view: loglet.View{Terms: -1}, inherited: -1}
}

// is reports whether a slot belongs to this stay.
func (r *onLoglet) is(slot *metadata.Slot) bool {
	return slot != nil && slot.Loglet == r.slot.Loglet && slot.Number == r.slot.Number
}

func (r *onLoglet) Apply(next *leadership, _ time.Time) {
	r.mu.Lock()
	prev := r.leadership.Load()
	if r.image == nil && prev != nil && prev.mine && prev.held && next.mine && next.epoch == prev.epoch+1 {
		// Requests wait for the loglet instead of failing.
		r.inherited = next.epoch
	}
	if r.image == nil {
		r.logger.Debug("joined a loglet", "loglet", uint64(r.slot.Loglet), "offset", r.slot.Offset, "leader_epoch", next.epoch)
	}
	r.image = next
	err := r.reconfigure(prev, next)
	if err == nil {
		err = r.publish()
	}
	r.mu.Unlock()
	r.published(err)
}

// detach ends the stay. The loglet no longer touches the log once it returns.
func (r *onLoglet) detach() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.image = nil
}

// publish combines the image with the member's view. The view names the leader if the member has applied the image's
// term or a later one; otherwise the image does. The caller holds mu, and calls published afterwards.
func (r *onLoglet) publish() error {
	l := *r.image
	switch ahead := r.view.Terms - l.terms; {
	case ahead == 0 && r.view.Leader == metadata.NoLeader && !l.mine:
		// This member may be cut off from a leader that still works. Consumers in its rack must be sent there.
		r.inherited = -1
	case ahead >= 0 && ahead <= metadata.MaxUnrecordedTerms:
		l.epoch, l.leader, r.inherited = l.epoch+ahead, r.view.Leader, -1
	case l.mine && l.epoch != r.inherited: // it led before a restart
		l.leader = metadata.NoLeader
	}
	l.via, l.mine = r, l.leader == r.host.cfg.BrokerID
	// A store may lose a term. Only the metadata then keeps the next leader from using its epoch again.
	unrecorded := r.view.OnStore && r.view.Terms > l.terms
	l.held = l.slot.Stage == metadata.Leaving || r.view.Pipeline == nil || r.view.Terms < l.terms || unrecorded
	if prev := r.leadership.Load(); l.mine && (prev == nil || !prev.mine || prev.epoch != l.epoch) {
		if err := r.log.StartEpoch(l.epoch); err != nil {
			return fmt.Errorf("begin leader epoch %d of %s: %w", l.epoch, r, err)
		}
	}
	r.setLeadership(&l)
	return nil
}

func (r *onLoglet) published(err error) {
	if err != nil {
		r.fail(err)
	}
	r.wakeAll()
}

// Admit admits everything: without a majority there is no leader.
func (r *onLoglet) Admit(*leadership, int16) error { return nil }

// Append holds mu throughout, so that batches are proposed in the order of their offsets, and before a seal.
func (r *onLoglet) Append(l *leadership, batches []byte, opts log.AppendOptions) (log.Appended, error) {
	pipeline, err := r.lockPipeline(l)
	if err != nil {
		return log.Appended{}, err
	}
	defer r.host.leaderSteps.End(r.host.leaderSteps.Begin())
	a, err := r.log.AppendAsLeader(l.epoch, batches, log.AppendOptions{Guard: opts.Guard, Admit: opts.Admit})
	if err == nil && !a.Duplicate {
		pipeline.Append(r.slot.Number, batches, opts.DeferSync)
	}
	r.mu.Unlock()
	if err != nil {
		return a, r.logError("append to", err)
	}
	return a, nil
}

// lockPipeline returns the pipeline of the leader l with mu held, or else a heldError.
func (r *onLoglet) lockPipeline(l *leadership) (*loglet.Pipeline, error) {
	r.mu.Lock()
	if now := r.leadership.Load(); r.image == nil || now == nil || now.epoch != l.epoch || !now.mine || now.held {
		r.mu.Unlock()
		return nil, heldError{}
	}
	if room := r.view.Pipeline.Full(); room != nil {
		r.mu.Unlock()
		return nil, heldError{room}
	}
	return r.view.Pipeline, nil
}

func (r *onLoglet) DeleteRecords(l *leadership, offset int64) error {
	pipeline, err := r.lockPipeline(l)
	if err != nil {
		return err
	}
	defer r.mu.Unlock()
	r.proposed = max(r.proposed, offset)
	pipeline.MoveStart(r.slot.Number, offset)
	return nil
}

// Acked treats acks=1 like acks=all. See inSyncReplicas.Acked for the order of the loads.
func (r *onLoglet) Acked(a Appended, _ int16) (done bool, err error) {
	reached := r.highWatermark.Load()
	l, err := r.checkLeader(r.leadership.Load(), -1)
	switch {
	case err != nil:
		return true, err
	case l.epoch != a.LeaderEpoch:
		return true, r.notLeader()
	}
	return reached >= a.End, nil
}

// Compactable leaves alone what a member may still lack. If the loglet ends, that member copies it from this log.
func (r *onLoglet) Compactable() int64 { return r.settled.Load() }

// NearbyFollower knows a follower's start only once that has sent a consumer back. It keeps those that ask for tiered records,
// which a follower may never have had.
func (r *onLoglet) NearbyFollower(l *leadership, req ReadRequest) *int32 {
	if req.Offset < r.bounds().needed() || req.Offset > r.highWatermark.Load() {
		return nil
	}
	for _, id := range req.Nearby {
		if l.inISR(id) && req.Offset >= r.host.loglets.StartOf(r.slot.Loglet, r.slot.Number, id) {
			return new(id)
		}
	}
	return nil
}

// TurnedAway reports this follower's start, which the leader does not learn otherwise.
func (r *onLoglet) TurnedAway(start int64) {
	r.host.loglets.ReportStart(r.slot.Loglet, r.slot.Number, start)
}

// LowWatermark stays below a proposed offset until every member has synced that deletion. This log's start proves
// nothing: retention, or a DeleteRecords that failed before the join, may have moved it on this member alone.
func (r *onLoglet) LowWatermark(offset int64) (int64, error) {
	if _, err := r.checkLeader(r.leadership.Load(), -1); err != nil {
		return -1, err
	}
	start := r.log.Start() // first, because MoveStart notes a deletion before it makes it
	r.mu.Lock()
	moved, proposed := r.moved, r.proposed
	r.mu.Unlock()
	low, synced := start, r.syncedByAll(moved)
	if !synced {
		low = moved.before
	}
	switch {
	case offset == 0 || synced && moved.offset >= offset:
		return low, nil
	case offset > proposed: // the request began before the join, which waited for the followers' starts
		return low, nil
	}
	return min(low, offset-1), nil
}

// syncedByAll reports whether every live member has made a deletion durable.
func (r *onLoglet) syncedByAll(moved movedStart) bool {
	return moved.index == 0 || r.host.loglets.SyncedByAll(r.slot.Loglet, moved.index)
}

// Synced does nothing, because the backend's log makes records durable.
func (r *onLoglet) Synced(time.Time) {}

// Expired does nothing, because members do not fetch from each other.
func (r *onLoglet) Expired() {}
