package replica

import (
	"fmt"
	"slices"
	"time"
)

// The reasons for setting records aside, each with the leader's id. A member on a store has a dispute without any evidence, so
// only a comparison of the logs justifies the first.
const (
	leaderLacks        = "the leader, broker %d, lacked acknowledged records"
	leaderHasOthers    = "the leader, broker %d, has other records in the same leader epoch"
	leaderMayLack      = "the leader, broker %d, lacked these records, which may have been acknowledged"
	leaderHasDeleted   = "the leader, broker %d, has deleted these offsets, and may have had other records there"
	leaderHasRewritten = "the leader, broker %d, has compacted or tiered these offsets, and may have had other records there"
)

// suspicion returns why the leader may lack acknowledged records of this log even above its high watermark, whose
// checkpoint may be stale, or "". The caller holds mu.
func (r *followerRole) suspicion() string { return r.suspicionOr(leaderLacks, leaderMayLack) }

// suspicionOr is like suspicion, with the reasons to give for a dispute and for a return with the metadata on a store.
func (r *followerRole) suspicionOr(disputed, returned string) string {
	switch l, last := r.current(), r.lastEpoch(); {
	case last < 0:
	case last < l.uncleanEpoch:
		return fmt.Sprintf("an election in leader epoch %d chose a replica that may lack these records", l.uncleanEpoch)
	case last > l.epoch:
		return fmt.Sprintf("the log has reached leader epoch %d, but the metadata only %d", last, l.epoch)
	case r.dispute.open:
		return fmt.Sprintf(disputed, l.leader)
	case r.leaderHighWatermark < 0 && r.mayHaveMissedRollback(l.isr):
		return fmt.Sprintf(returned, l.leader)
	}
	return ""
}

// mayHaveMissedRollback reports whether the log may have records that were acknowledged under an election or an ISR which the
// metadata's store has lost. A node can miss that loss after a crash, or once a snapshot has replaced the entry that it applied last.
func (r *localReplica) mayHaveMissedRollback(isr []int32) bool {
	cfg := &r.host.cfg
	return !slices.Contains(isr, cfg.BrokerID) && cfg.MetadataOnStore != nil && cfg.MetadataOnStore()
}

// overtaken describes the removal of a log that ends before the leader's starts, and so cannot be compared with it. The
// caller holds mu.
func (r *followerRole) overtaken(leaderStart int64) discard {
	x := discard{restart: &restart{at: leaderStart}, doubt: r.suspicionOr(leaderHasDeleted, leaderHasDeleted)}
	if x.doubt == "" || r.pastRetention() {
		x.deletedBefore = leaderStart
	}
	return x
}

// pastRetention reports whether retention.ms deletes every record of the log, whichever replica leads. In doubt it reports
// false, as it does if the settings come from metadata that is older than the log.
func (r *followerRole) pastRetention() bool {
	l := r.current()
	if !l.settings.deletes || l.settings.retention < 0 || r.lastEpoch() > l.epoch {
		return false
	}
	_, newest, _, found, err := r.log.MaxTimestamp()
	return err == nil && found && r.host.cfg.Clock.Reached().Sub(time.UnixMilli(newest)) > l.settings.retention
}

// checkLeaderStart is called when the leader accepts a fetch. A leader whose log starts at this one's end has compared
// nothing, so what it has deleted may have been other records. The caller holds mu.
func (r *followerRole) checkLeaderStart(leaderStart, leaderHighWatermark int64) error {
	if leaderStart >= r.log.End() && (r.dispute.open || !r.current().inISR(r.host.cfg.BrokerID)) {
		if err := r.discarder.check(r.overtaken(leaderStart)); err != nil {
			return err
		}
	}
	r.dispute.matched(leaderHighWatermark)
	return nil
}
