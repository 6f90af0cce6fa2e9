package replica

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/election"
)

// errDiverged marks a disagreement with the leader that truncation must not resolve.
var errDiverged = errors.New("replica and leader disagree about committed records")

// divergence is what one response tells about where this log and the leader's part.
type divergence struct {
	// at is an offset from which the logs differ. They may also differ before it.
	at int64
	// exact means that the logs are the same before at. That is known only if the response names a leader epoch that both have.
	exact bool
	// suspect means that the log has records of a stopped loglet; see suspectsFrom.
	suspect     bool
	leaderStart int64
	epoch       int32  // the one that was compared
	doubt       string // set if the divergence itself shows that the leader has another history
}

// divergenceOf finds the end of the diverging epoch, on the leader or locally, whichever is earlier.
func (r *followerRole) divergenceOf(resp *kmsg.FetchResponseTopicPartition) divergence {
	leaders := resp.DivergingEpoch
	v := divergence{at: min(leaders.EndOffset, r.log.End()), leaderStart: resp.LogStartOffset, epoch: leaders.Epoch}
	if epoch, end, ok := r.log.EndOffsetForEpoch(leaders.Epoch); ok {
		v.at = min(v.at, end)
		v.exact = epoch == leaders.Epoch
	}
	if from, ok := r.suspectsFrom(); ok {
		v.at = min(v.at, from)
		v.suspect = true
	}
	return v
}

// truncate cuts off the records that differ from the leader's. If the logs still differ, the next fetch reveals it (KIP-595).
func (r *followerRole) truncate(v divergence) error {
	mark := r.highWatermark.Load()
	all := v.at < mark && r.discarder.cannotEndAt(v.at)
	if v.at < mark {
		if err := r.checkDiscard(v.at, all); err != nil {
			return err
		}
	}
	to := v.at
	if !all {
		var err error
		if to, err = r.discarder.spareLinked(v.at); err != nil {
			return err
		}
	}
	refetch := to < v.at
	if refetch {
		all = r.discarder.cannotEndAt(to)
	}
	x := r.truncation(v, to, all)
	// The records go aside before any loss is recorded, because a replica that cannot set them aside loses nothing.
	if err := r.discarder.check(x); err != nil {
		return err
	}
	if refetch {
		if err := r.prepareToRefetch(to, v.at); err != nil {
			return err
		}
	}
	if to < mark || all {
		r.logger.Warn("discarding committed records that the leader has lost", "from", to, "high_watermark", mark, "end", r.log.End())
	}
	if all {
		return r.discardAll(x)
	}
	r.logger.Info("truncating to the leader's log", "to", to, "end", r.log.End(), "diverging_epoch", v.epoch)
	if err := r.discarder.remove(x); err != nil {
		return err
	}
	if v.suspect {
		r.suspectsCut = r.current().uncleanEpoch
	}
	return nil
}

// truncation describes the removal of the records from offset to on, or of all. That may be more than the divergence asks
// for, and the leader has the difference only if the divergence is exact.
func (r *followerRole) truncation(v divergence, to int64, all bool) discard {
	x := discard{from: to, doubt: cmp.Or(v.doubt, r.suspicion())}
	if all {
		x.from = r.log.Start()
		x.restart = &restart{at: v.leaderStart, atOnce: true}
	}
	overlaps := v.at > v.leaderStart
	if v.exact && overlaps {
		x.copiedBefore = v.at
	}
	mark := r.highWatermark.Load()
	if v.at < mark || max(x.from, x.copiedBefore) < mark {
		x.doubt = cmp.Or(x.doubt, fmt.Sprintf(leaderLacks, r.current().leader))
	}
	if !overlaps && x.doubt != "" {
		// The leader has none of the earlier records either, and this log will adopt its start.
		x.keepEarlier = true
		if r.pastRetention() {
			x.deletedBefore = r.log.End()
		}
	}
	return x
}

// prepareToRefetch allows the log to lose the offsets from from up to end, which the leader may have too. They may be
// committed, so the replica must be out of the ISR, and must not be elected as if it had them.
func (r *followerRole) prepareToRefetch(from, end int64) error {
	if r.current().inISR(r.host.cfg.BrokerID) {
		return fmt.Errorf("%w: %s will be copied again from offset %d once this broker has left its ISR", errDiverged, r, from)
	}
	r.logger.Warn("no room to split a segment that is set aside; its earlier records will be copied again", "from", from, "end", end)
	return r.host.risks.Raise(r.key.dirID(), election.Truncated)
}

// discardAll empties the log, so that it is copied from scratch. The replica may still be eligible to lead, so it
// first records the loss.
func (r *followerRole) discardAll(x discard) error {
	if err := r.host.risks.Raise(r.key.dirID(), election.Truncated); err != nil {
		return err
	}
	r.suspectsCut = r.current().uncleanEpoch
	return r.startOver(x)
}

// resetTo restarts the log at the leader's start, because this follower fell behind the leader's
// retention or is empty (see lacksAll).
func (r *followerRole) resetTo(leaderStart int64) error {
	end := r.log.End()
	if leaderStart <= end && r.log.Start() < end {
		return fmt.Errorf("%w: the leader refuses offset %d of %s although its log starts at %d", errDiverged, end, r, leaderStart)
	}
	return r.startOver(r.overtaken(leaderStart))
}

func (r *followerRole) startOver(x discard) error {
	end := r.log.End()
	if err := r.discarder.remove(x); err != nil {
		return err
	}
	r.logger.Info("starting over at the leader's log start", "start", x.restart.at, "end", end)
	return nil
}

// checkDiscard returns nil if committed records that the leader has lost may be discarded from offset to
// on. If all is set, the whole log is discarded. That is refused while this replica is in the ISR, because
// it could be elected while empty; the leader soon removes it for not fetching.
func (r *followerRole) checkDiscard(to int64, all bool) error {
	mark, l := r.highWatermark.Load(), r.current()
	switch {
	case !l.mayLose() && r.lastEpoch() >= l.uncleanEpoch:
		if err := r.dispute.begin(); err != nil {
			return err
		}
		return fmt.Errorf("%w: %s: the leader is missing committed records from offset %d up to %d, and this broker may hold the only copy, in %s; "+
			"to set them aside and follow the leader, set unclean.leader.election.enable=true on the topic until this broker is in sync",
			errDiverged, r, to, mark, r.dir)
	case all && l.inISR(r.host.cfg.BrokerID):
		return fmt.Errorf("%w: %s will be copied from scratch once this broker has left its ISR", errDiverged, r)
	}
	return nil
}

// forgetEmptyEpoch drops an epoch in which this broker led but wrote nothing. The next leader may have
// records of an earlier epoch at those offsets, which the log would refuse.
func (r *followerRole) forgetEmptyEpoch() error {
	if r.log.LatestEpoch() <= r.lastEpoch() {
		return nil
	}
	if err := r.discarder.remove(discard{from: r.log.End()}); err != nil {
		return fmt.Errorf("forget the empty leader epoch %d of %s: %w", r.log.LatestEpoch(), r, err)
	}
	return nil
}
