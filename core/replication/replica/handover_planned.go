package replica

import (
	"context"
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/sleep"
)

// resignationWait leaves most of a resignation's time for the controller.
const resignationWait = 500 * time.Millisecond

// A plannedHandover makes acks=1 wait for the high watermark of one partition, whose leader is about to be replaced.
type plannedHandover struct {
	replicas *inSyncReplicas
	epoch    int32
	end      int64 // no later record is acknowledged ahead of the high watermark
}

// PrepareHandovers answers election.HandoverCall. It never fails.
func (m *Manager) PrepareHandovers(ctx context.Context, all []election.Handover) (caughtUp []election.Handover, _ error) {
	ctx, cancel := context.WithTimeout(ctx, election.CatchUpTime)
	defer cancel()
	planned := make([]*plannedHandover, len(all))
	for n, h := range all {
		p, ok := trie.Get(m.partitions.current(), partitionKey{h.Topic, h.Partition})
		if ok && p.leadership.Load() != nil { // a log that is not open has acknowledged nothing
			planned[n] = p.inSync.planHandover(h.LeaderEpoch)
		}
	}
	for n, h := range planned {
		if h == nil || h.await(ctx) {
			caughtUp = append(caughtUp, all[n])
			continue
		}
		l := h.replicas.current()
		if l == nil || !l.movingAway { // a move is announced again, and then needs only the same records
			h.release()
		}
	}
	return caughtUp, nil
}

// planHandover holds acks=1 until a leader epoch ends, or for election.HoldTime.
func (r *inSyncReplicas) planHandover(epoch int32) *plannedHandover {
	h := &plannedHandover{replicas: r, epoch: epoch}
	r.mu.Lock()
	defer r.mu.Unlock()
	earlier := r.planned.Swap(h)
	h.end = r.log.End() // only now, so that it covers every append that has missed the hold
	if earlier != nil && earlier.epoch == epoch {
		h.end = earlier.end
	}
	time.AfterFunc(election.HoldTime, h.release)
	return h
}

func (h *plannedHandover) release() {
	if h.replicas.planned.CompareAndSwap(h, nil) {
		h.replicas.waiters.safe.all()
	}
}

// await reports whether the followers have caught up before ctx ended.
func (h *plannedHandover) await(ctx context.Context) bool {
	for !h.caughtUp() {
		if !sleep.For(ctx, handoverPoll) {
			return false
		}
	}
	return true
}

// caughtUp also looks at the followers themselves, because the high watermark stands still below min.insync.replicas.
func (h *plannedHandover) caughtUp() bool {
	r := h.replicas
	if r.highWatermark.Load() >= h.end {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	l, followers := r.current(), &r.leader.followers
	if l == nil || !l.mine || l.withheld {
		return true
	}
	lags := func(id int32) bool { return id != l.leader && followers.Position(id).End < h.end }
	return !slices.ContainsFunc(l.isr, lags) && !slices.ContainsFunc(followers.Proposed(), lags)
}

// prepareResignation gives the followers of a damaged leader some time to catch up. The damage may keep them from it.
func (r *inSyncReplicas) prepareResignation(ctx context.Context, epoch int32) {
	ctx, cancel := context.WithTimeout(ctx, resignationWait)
	defer cancel()
	r.planHandover(epoch).await(ctx)
}
