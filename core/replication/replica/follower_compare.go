package replica

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// A store that has gone back gives out leader epochs again, so equal epochs do not prove equal records. A follower that may have
// such records therefore compares its last batch with the leader's, before it copies anything or joins the ISR.

// comparison is the step that a follower has reached in a leader epoch.
type comparison int

const (
	compared        comparison = iota // or it has no reason to compare
	comparingEpochs                   // it fetches from its end, until the leader accepts that
	comparingBatch                    // it fetches its last batch
)

// errNoBatch pauses a comparison whose batch was left out of the response, as by a quota.
var errNoBatch = errors.New("the leader has not sent the batch")

// comparisonStep returns what the next fetch is for. The caller holds mu.
func (r *followerRole) comparisonStep(l *leadership) comparison {
	if l.inISR(r.host.cfg.BrokerID) || r.leaderHighWatermark >= 0 { // first, because every fetch asks
		return compared
	}
	last := r.lastEpoch()
	inDoubt := r.dispute.open || last < l.uncleanEpoch || r.mayHaveMissedRollback(l.isr)
	if last < 0 || !inDoubt {
		return compared
	}
	return r.comparison
}

// forComparison returns the position from which a step fetches.
func (pos position) forComparison(step comparison) position {
	if step == compared {
		return pos
	}
	pos.step, pos.unsettled = step, true
	pos.partitionEpoch = 0 // a leader admits no follower that reports an outdated one
	if step == comparingBatch {
		pos.offset--
		pos.safe = min(pos.safe, pos.offset)
	}
	return pos
}

// compare takes the response to a fetch of the last batch. Unless that matches, the comparison begins again. The caller holds mu.
func (r *followerRole) compare(pos position, resp *kmsg.FetchResponseTopicPartition) error {
	code := protocol.ErrorCode(resp.ErrorCode)
	r.comparison = comparingEpochs
	switch {
	case code == protocol.OffsetOutOfRange: // the next fetch finds the log overtaken
		return nil
	case code == protocol.OffsetMovedToTieredStorage:
		return r.giveUpComparison(resp.LogStartOffset)
	case code != protocol.None:
		return protocol.Errorf(code, "the leader refused a fetch of %s", r)
	case len(resp.RecordBatches) == 0:
		return errNoBatch
	}
	return r.compareBatch(pos, resp)
}

// compareBatch removes the last epoch if the leader has another batch at the end of this log.
func (r *followerRole) compareBatch(pos position, resp *kmsg.FetchResponseTopicPartition) error {
	leaders, _, err := record.Next(resp.RecordBatches)
	if err == nil {
		err = record.Validate(leaders, record.Limits{AllowControl: true, AllowCompacted: true})
	}
	if err != nil {
		return fmt.Errorf("%w: records from broker %d: %w", errDiverged, pos.leader, err)
	}
	own := log.Sample{Epoch: pos.lastEpoch, Offset: pos.offset, Last: true}
	theirs := own
	theirs.Take(leaders)
	if last, err := r.log.Read(pos.offset, pos.end(), 1, true); err == nil && len(last) > 0 { // a damaged one proves nothing
		own.Take(last)
	}
	switch {
	case own.Matches(theirs):
		r.comparison = compared
		return nil
	case own.Fingerprint.Differs(theirs.Fingerprint):
		_, start, _ := r.log.EndOffsetForEpoch(pos.lastEpoch - 1)
		return r.truncate(divergence{
			at: max(start, r.log.Start()), leaderStart: resp.LogStartOffset, epoch: pos.lastEpoch,
			doubt: fmt.Sprintf(leaderHasOthers, pos.leader),
		})
	}
	return r.giveUpComparison(resp.LogStartOffset)
}

// giveUpComparison sets aside a log whose last batch the leader has compacted or tiered. It would otherwise join the ISR with
// records that nobody has compared.
func (r *followerRole) giveUpComparison(leaderStart int64) error {
	x := discard{restart: &restart{at: max(leaderStart, 0), atOnce: true}, doubt: fmt.Sprintf(leaderHasRewritten, r.current().leader)}
	if err := r.discarder.check(x); err != nil {
		return err
	}
	return r.discardAll(x)
}
