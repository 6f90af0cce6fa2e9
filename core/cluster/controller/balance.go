package controller

import (
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// maxReturned bounds the leaderships that one round moves back. A partition is
// unavailable from when its old leader applies the change until its new leader does,
// so a batch must be small enough for every broker to keep up.
const maxReturned = 1000

// balance schedules the return of leaderships to the preferred replicas, the first of
// each partition (auto.leader.rebalance.enable). The term's goroutine owns it.
type balance struct {
	interval time.Duration // 0: leaderships stay where they are
	next     time.Time
	behind   uint64 // index of the last batch, which must be applied before the next
}

func newBalance(interval time.Duration, now time.Time) balance {
	return balance{interval: interval, next: now.Add(interval)}
}

// due reports whether a round should return leaderships. A batch waits for the slowest live
// broker to apply the previous batch.
func (b *balance) due(img *metadata.Image, live *liveness, now time.Time) bool {
	return b.interval > 0 && !now.Before(b.next) && live.reached(img, b.behind)
}

// returned records how many leaderships a round moved back. After a full batch the next one is due
// immediately.
func (b *balance) returned(n int, now time.Time) {
	if n < maxReturned {
		b.next = now.Add(b.interval)
	}
}

// returnLeaders moves the leadership of up to limit partitions back to their preferred replicas and
// returns the count. Only trusted brokers get any.
func (e *elector) returnLeaders(limit int, trusted func(broker int32) bool) int {
	var changes []metadata.PartitionChangeRecord
	for topic := range e.draft.delta.Topics() {
		for n, p := range topic.Partitions {
			if len(changes) < limit && !p.OnLoglet() && p.Leader != p.Replicas[0] && trusted(p.Replicas[0]) && preferredIsReady(e.draft.delta, p) {
				changes = append(changes, metadata.PartitionChangeRecord{TopicID: topic.ID, Partition: int32(n), Leader: &p.Replicas[0]})
			}
		}
	}
	for _, rec := range changes {
		e.draft.must(rec)
	}
	for l := range e.draft.delta.Loglets() {
		if trusted(l.Members[0].BrokerID) {
			e.loglets.returnLoglet(l)
		}
	}
	if len(changes) > 0 {
		e.log.Info("leadership returned to preferred replicas", "partitions", len(changes))
	}
	return len(changes)
}

// preferredIsReady reports whether the first replica could take over the partition now. Without a leader, its
// place in the ISR proves nothing.
func preferredIsReady(d *metadata.Delta, p *metadata.Partition) bool {
	return p.Leader != metadata.NoLeader && !sidelined(d, p.Replicas[0]) && nextLeader(d, p.Replicas[:1], p.ISR) != metadata.NoLeader
}
