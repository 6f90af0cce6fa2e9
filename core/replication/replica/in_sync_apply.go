package replica

import (
	"fmt"
	"time"
)

// Apply publishes the leadership. Images arrive in order, so epochs never decrease.
func (r *inSyncReplicas) Apply(next *leadership, now time.Time) {
	r.mu.Lock()
	prev := r.leadership.Load()
	newEpoch := prev == nil || prev.epoch != next.epoch || prev.onLoglet()
	next.via, next.held = r, !newEpoch && prev.held && prev.partitionEpoch == next.partitionEpoch
	err := r.reconfigure(prev, next)
	if err == nil {
		err = r.enterEpoch(prev, next, newEpoch)
	}
	if err != nil {
		r.mu.Unlock()
		r.fail(err)
		return
	}
	r.leader.track(r.current(), next, now)
	r.setLeadership(next)
	if newEpoch && !next.mine { // only now, so that a leader never answers from a truncated log
		r.keepAcknowledged()
		err = r.follower.forgetEmptyEpoch()
	}
	r.mu.Unlock()
	if err != nil {
		r.fail(err)
		return
	}

	r.count(prev, next, newEpoch)
	if next.mine {
		r.chores.RequestSync() // records appended as a follower may be unsynced
		r.leader.reviewISR(now)
	}
	if next.mine && next.slot != nil {
		r.host.joining.add(r)
	}
	r.chores.WatchUnsynced() // an append may have raced with a change of the sync mode
	r.wakeAll()
	r.follower.reportDurable() // a new configuration may have synced the log
}

// enterEpoch fences appends from earlier epochs. A new leader records the start of its epoch before
// its leadership is published.
func (r *inSyncReplicas) enterEpoch(prev, next *leadership, newEpoch bool) error {
	switch {
	case !newEpoch:
		next.epochStart, next.withheld = prev.epochStart, prev.withheld
		return nil
	case !next.mine:
		r.follower.enterEpoch(next.epoch)
		return nil
	}
	if next.withheld = r.awaitsTier(); next.withheld {
		r.log.SetEpoch(next.epoch)
		return nil
	}
	r.commitTiered()
	if err := r.log.StartEpoch(next.epoch); err != nil {
		return fmt.Errorf("begin leader epoch %d of %s: %w", next.epoch, r, err)
	}
	next.epochStart = r.log.End()
	return nil
}

// count logs and counts changes of leadership and of the ISR.
func (r *inSyncReplicas) count(prev, next *leadership, newEpoch bool) {
	switch {
	case newEpoch && next.mine:
		r.logger.Info("became leader", "leader_epoch", next.epoch, "isr", next.isr, "epoch_start", next.epochStart, "high_watermark", r.highWatermark.Load())
	case prev == nil && next.leader < 0: // at every startup; the election that follows is logged
	case newEpoch:
		r.logger.Info("following", "leader", next.leader, "leader_epoch", next.epoch, "end", r.log.End(), "high_watermark", r.highWatermark.Load())
	case next.mine && len(next.isr) < len(prev.isr):
		r.host.metrics.isrShrinks.Inc()
		r.logger.Info("in-sync replicas shrank", "isr", next.isr, "before", prev.isr)
	case next.mine && len(next.isr) > len(prev.isr):
		r.host.metrics.isrExpands.Inc()
		r.logger.Info("in-sync replicas grew", "isr", next.isr, "before", prev.isr)
	}
}
