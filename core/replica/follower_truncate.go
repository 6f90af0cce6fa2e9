package replica

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// errDiverged says that a follower and its leader disagree in a way that
// truncation must not mend.
var errDiverged = errors.New("replica and leader disagree about committed records")

// truncate drops what the leader does not have: it knows of no record of the diverging
// epoch or before from its end on. Of the local records those after the end of the largest
// such epoch go too; when that still does not meet, the next fetch tells (KIP-595).
func (r *followerRole) truncate(resp *kmsg.FetchResponseTopicPartition) error {
	epoch, leaderEnd := resp.DivergingEpoch.Epoch, resp.DivergingEpoch.EndOffset
	to := min(leaderEnd, r.log.End())
	if _, local, ok := r.log.EndOffsetForEpoch(epoch); ok {
		to = min(to, local)
	}
	if to < r.highWatermark.Load() {
		// A compaction may have removed records before to because of those that go now.
		all := to < r.log.Start() || r.log.Gaps()
		if err := r.mayGiveUp(to, all); err != nil {
			return err
		}
		if all {
			// A crash before the end leaves an empty log: see lacksAll.
			if err := r.log.SetStart(r.log.End()); err != nil {
				return err
			}
			return r.resetTo(resp.LogStartOffset)
		}
		if err := r.lowerMark(to); err != nil {
			return err
		}
	}
	r.logger.Info("truncating to the leader's log", "to", to, "end", r.log.End(), "diverging_epoch", epoch, "leader_end", leaderEnd)
	r.flusher.flushed.Store(min(r.flusher.flushed.Load(), to))
	if err := r.log.Truncate(to); err != nil {
		return err
	}
	r.highWatermark.Store(min(r.highWatermark.Load(), r.log.End())) // which is before to if that lay within a batch
	return nil
}

// resetTo begins anew where the leader's log begins: this follower was away for longer than
// the leader keeps records, or has none (lacksAll).
func (r *followerRole) resetTo(leaderStart int64) error {
	end := r.log.End()
	if leaderStart <= end && r.log.Start() < end {
		return fmt.Errorf("%w: the leader refuses offset %d of %s although its log starts at %d", errDiverged, end, r, leaderStart)
	}
	if leaderStart < r.highWatermark.Load() {
		if err := r.lowerMark(leaderStart); err != nil {
			return err
		}
	}
	r.logger.Info("starting over at the leader's log start", "start", leaderStart, "end", end)
	if err := r.log.Reset(leaderStart); err != nil {
		return err
	}
	r.flusher.flushed.Store(leaderStart)
	r.highWatermark.Store(leaderStart)
	return nil
}

// mayGiveUp returns nil if what was committed from offset to on may be dropped, because the
// leader has lost it, or all that there is, to be copied anew. That not while this replica is
// in the ISR: it might be elected before it has anything. The leader drops it soon, as it
// does not fetch.
func (r *followerRole) mayGiveUp(to int64, all bool) error {
	mark, l := r.highWatermark.Load(), r.leadership.Load()
	switch {
	case !l.settings.mayLose() && r.lastEpoch() >= l.uncleanEpoch:
		return fmt.Errorf("%w: the leader has lost those of %s from offset %d on, which this broker has up to %d, perhaps as the last one: "+
			"to give them up set unclean.leader.election.enable=true on the topic, or stop this broker, move %s away and start it, to have it copied from the leader",
			errDiverged, r, to, mark, r.dir)
	case all && l.inISR(r.m.cfg.BrokerID):
		return fmt.Errorf("%w: %s is copied anew once this broker is not in its ISR any more", errDiverged, r)
	}
	r.logger.Warn("giving up committed records that the leader has lost", "from", to, "high_watermark", mark, "end", r.log.End())
	return nil
}

// lowerMark takes the high watermark back, durably, before records are dropped: others may
// take their offsets, and must not be taken for committed after a restart.
func (r *followerRole) lowerMark(to int64) error {
	r.highWatermark.Store(to)
	return r.m.checkpoint()
}

// forgetEmptyEpoch drops an epoch that this broker began as leader and wrote
// nothing in. The next leader may have records of an epoch before it, at the same
// offsets, that it does not know to be late.
func (r *followerRole) forgetEmptyEpoch() error {
	if r.log.LatestEpoch() <= r.lastEpoch() {
		return nil
	}
	if err := r.log.Truncate(r.log.End()); err != nil {
		return fmt.Errorf("forget the empty leader epoch %d of %s: %w", r.log.LatestEpoch(), r, err)
	}
	return nil
}
