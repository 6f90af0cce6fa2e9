package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/log"
)

// apply publishes the leadership from a new image. It reports whether this broker started a leader
// epoch or stopped leading. Images arrive in order, so epochs never decrease.
func (p *Partition) apply(next *leadership, now time.Time) (leadershipChanged bool) {
	p.mu.Lock()
	prev := p.leadership.Load()
	newEpoch := prev == nil || prev.epoch != next.epoch
	err := p.reconfigure(prev, next)
	if err == nil {
		err = p.enterEpoch(prev, next, newEpoch)
	}
	if err != nil {
		p.mu.Unlock()
		p.fail(err)
		return false
	}
	p.leader.track(prev, next, now)
	p.leadership.Store(next)
	if newEpoch && !next.mine { // only now, so that a leader never answers from a truncated log
		err = p.follower.forgetEmptyEpoch()
	}
	p.mu.Unlock()
	if err != nil {
		p.fail(err)
		return false
	}

	p.count(prev, next, newEpoch)
	if next.mine {
		p.chores.RequestSync() // records appended as a follower may be unsynced
		p.leader.reviewISR(now)
	}
	p.chores.WatchUnsynced() // an append may have raced with a change of the sync mode
	p.wakeAll()
	p.follower.reportDurable() // a new configuration may have synced the log
	return newEpoch && (next.mine || prev != nil && prev.mine)
}

// enterEpoch fences appends from earlier epochs. A new leader records the start of its epoch before
// its leadership is published.
func (p *Partition) enterEpoch(prev, next *leadership, newEpoch bool) error {
	switch {
	case !newEpoch:
		next.epochStart = prev.epochStart
		return nil
	case !next.mine:
		p.follower.enterEpoch(next.epoch)
		return nil
	}
	if err := p.log.StartEpoch(next.epoch); err != nil {
		return fmt.Errorf("begin leader epoch %d of %s: %w", next.epoch, p, err)
	}
	next.epochStart = p.log.End()
	return nil
}

// count logs and counts changes of leadership and of the ISR.
func (p *Partition) count(prev, next *leadership, newEpoch bool) {
	switch {
	case newEpoch && next.mine:
		p.logger.Info("became leader", "leader_epoch", next.epoch, "isr", next.isr, "epoch_start", next.epochStart, "high_watermark", p.highWatermark.Load())
	case prev == nil && next.leader < 0: // at every startup; the election that follows is logged
	case newEpoch:
		p.logger.Info("following", "leader", next.leader, "leader_epoch", next.epoch, "end", p.log.End(), "high_watermark", p.highWatermark.Load())
	case next.mine && len(next.isr) < len(prev.isr):
		p.m.metrics.isrShrinks.Inc()
		p.logger.Info("in-sync replicas shrank", "isr", next.isr, "before", prev.isr)
	case next.mine && len(next.isr) > len(prev.isr):
		p.m.metrics.isrExpands.Inc()
		p.logger.Info("in-sync replicas grew", "isr", next.isr, "before", prev.isr)
	}
}

// reconfigure passes a changed topic config to the log. It logs and ignores an invalid config,
// and returns only disk errors.
func (p *Partition) reconfigure(prev, next *leadership) error {
	if prev == nil || prev.settings.log == next.settings.log {
		return nil
	}
	err := p.log.Reconfigure(next.settings.log)
	if errors.Is(err, log.ErrFailed) {
		return fmt.Errorf("reconfigure %s: %w", p, err)
	}
	if err != nil {
		p.logger.Error("cannot reconfigure the log; keeping its previous configuration", "error", err)
	}
	return nil
}
