package metadata

import (
	"fmt"
	"math"
	"reflect"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
)

// leaderEpochsSince is the time origin of the leader epochs that AheadOfLogs derives from the
// clock: an int32 of seconds is enough until 2088.
var leaderEpochsSince = time.Date(2020, time.January, 1, 0, 0, 0, 0, time.UTC)

// AheadOfLogs returns the image that a new metadata log must start from, with producer ids, broker
// epochs and leader epochs that have never been used. The image may be older than the partitions'
// logs. Reusing a producer id would make a new producer's records look like duplicates, and a log
// refuses a leader whose epoch is lower than any it has already seen.
//
// The numbers come from the clock rather than the image, so that restoring the same image twice
// does not repeat them. They are unused provided that, since the last restore, the cluster averaged
// fewer than a million producer ids and one leader change per partition per second. An error means
// that the clock is implausible.
//
// The new log is generation 0, so the result has no Switch. It begins another lineage, and has no TierEra.
//
// A partition on a loglet keeps its leader epoch, which the loglet's log determines. Unless the image is known to
// have the loglets' latest state, call WithoutLoglets first.
func (i *Image) AheadOfLogs(now time.Time) (*Image, error) {
	epoch := now.Unix() - leaderEpochsSince.Unix() //nolint:forbidigo // must grow from one process to the next
	if epoch < 0 || epoch > math.MaxInt32 {
		return nil, fmt.Errorf("new epochs and producer ids are derived from the clock, which reads %s: correct it", now.Format(time.DateTime))
	}
	d := NewDelta(i)
	d.next.Switch, d.next.Checksum, d.next.Lineage = Switch{}, 0, 0
	d.endTierEra()
	for id := range trie.All(i.topics) {
		partitions := d.mutableTopic(id).Partitions
		for n, old := range partitions {
			if old.OnLoglet() {
				continue
			}
			p := *old
			p.LeaderEpoch = max(p.LeaderEpoch, int32(epoch))
			partitions[n] = &p
		}
	}
	d.next.mirrors.forgetEpochs()
	d.next.NextProducerID = max(i.NextProducerID, now.UnixMicro())
	d.next.NextBrokerEpoch = max(i.NextBrokerEpoch, now.UnixMicro())
	return d.Image(i.Index, i.Term, i.Gate), nil
}

// EpochJump is the difference in broker epochs that shows that a restore or a recovery has replaced the log. A registration
// adds only one. AheadOfLogs raises the epoch to the clock's microseconds, which adds at least this after a second.
const EpochJump = 1_000_000

// PredatesRestore reports whether the broker last registered before the latest restore or recovery.
func (b *Broker) PredatesRestore(nextBrokerEpoch int64) bool {
	return nextBrokerEpoch-b.Epoch >= EpochJump
}

// HasLoglets reports whether there is any loglet.
func (i *Image) HasLoglets() bool { return len(i.loglets) > 0 }

// LastPossibleEpoch returns the highest leader epoch that a partition can have used while this was its state.
func (p *Partition) LastPossibleEpoch() int32 {
	if p.OnLoglet() {
		return int32(min(int64(p.LeaderEpoch)+MaxUnrecordedTerms, math.MaxInt32-1))
	}
	return p.LeaderEpoch
}

// WithoutLoglets returns the image with every partition on in-sync replicas, for a cluster that has set aside its
// backends' logs. A partition that was on a loglet gets the result of isr, no leader, and an epoch that the loglet cannot
// have used. The controller later moves it to a new loglet.
func (i *Image) WithoutLoglets(isr func(topic UUID, partition int32, p *Partition) []int32) *Image {
	d := NewDelta(i)
	d.next.loglets = nil
	for id, t := range trie.All(i.topics) {
		for n, old := range t.Partitions {
			if old.Slot == nil {
				continue
			}
			p := *old
			p.Slot = nil
			if old.OnLoglet() {
				p.ISR, p.Leader, p.LeaderEpoch = isr(id, int32(n), old), NoLeader, old.LastPossibleEpoch()+1
			}
			p.PartitionEpoch++
			d.mutableTopic(id).Partitions[n] = &p
		}
	}
	return d.Image(i.Index, i.Term, i.Gate)
}

// TimeAfterEpoch returns now, or the first time for which AheadOfLogs yields a leader epoch above the
// given one if that is later.
func TimeAfterEpoch(now time.Time, leaderEpoch int32) time.Time {
	if after := leaderEpochsSince.Add((time.Duration(leaderEpoch) + 1) * time.Second); after.After(now) && !now.Before(leaderEpochsSince) {
		return after
	}
	return now
}

// SameIgnoringRaised is like SameRecords but ignores the numbers that AheadOfLogs raises:
// every replica that imports an image has a clock of its own.
func (i *Image) SameIgnoringRaised(other *Image) bool {
	return reflect.DeepEqual(withoutRaised(i.content()), withoutRaised(other.content()))
}

// withoutRaised clears the numbers that AheadOfLogs raises. It keeps the records, because a missing
// record is a difference.
func withoutRaised(records []Record) []Record {
	for n, rec := range records {
		switch rec := rec.(type) {
		case PartitionRecord:
			rec.LeaderEpoch = 0
			records[n] = rec
		case MirrorPositionRecord:
			rec.MirrorPosition = rec.WithoutEpochs()
			records[n] = rec
		case BrokerEpochRecord:
			records[n] = BrokerEpochRecord{}
		case ProducerIDsRecord:
			records[n] = ProducerIDsRecord{}
		}
	}
	return records
}
