package share

import (
	"time"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/replication/replica"
)

// queue is one partition as one group sees it during one leader epoch; Kafka calls it a share-partition. Its group's
// mutex guards it.
type queue struct {
	key    statestore.Key
	group  *group
	source Partition
	epoch  int32
	lease  uint64
	// storedEpoch is that of the loaded state. It is above epoch if this leader is deposed, and the coordinator has not noticed.
	storedEpoch int32

	loaded bool
	err    error // why it was dropped
	window window

	changes, saved uint64 // counts the changes that have to be stored, and how many of them are
	sequence       uint64 // of the last save

	watchers  map[*replica.Watched]struct{} // of the sessions that fetch from it
	reading   bool                          // a fetch is reading the log; others would find the same batches
	contended bool                          // and another fetch has come by
	timer     *time.Timer
	nextCheck time.Time // when the timer fires, or zero

	courier *courier // nil unless records are archiving
}

func newQueue(g *group, key statestore.Key, source Partition, epoch int32) *queue {
	return &queue{key: key, group: g, source: source, epoch: epoch, watchers: map[*replica.Watched]struct{}{}}
}

// leads reports whether this broker still leads the partition in the queue's epoch.
func (q *queue) leads() bool {
	s := q.source.State()
	return s.Leader && s.LeaderEpoch == q.epoch
}

// load starts from the stored state. It forgets the offsets that the log has lost since, as in an unclean election.
func (q *queue) load(stored statestore.State) error {
	if q.err != nil {
		return q.err
	}
	q.window, q.storedEpoch = restore(stored), stored.Epoch
	if stored.Epoch != statestore.NoEpoch {
		_, end, err := q.source.EpochEnd(q.epoch, stored.Epoch)
		if err != nil {
			return err
		}
		if end >= 0 && end < q.window.end() {
			q.group.m.log.Warn("a share group was ahead of the log, which has lost records", "group", q.group.id,
				"topic_id", q.key.Topic, "partition", q.key.Partition, "offset", q.window.end(), "continues_at", end)
			q.window.cut(end)
			q.changed()
		}
	}
	q.loaded = true
	if stored.DeadLetters() > 0 {
		q.startCourier()
	}
	q.wake()
	return nil
}

// changed tidies the window and schedules it to be saved. The group's writer has to be started afterwards.
func (q *queue) changed() {
	q.window.tidy()
	q.changes++
	q.group.unsaved[q] = struct{}{}
}

// wake makes the waiting fetches look at the queue again.
func (q *queue) wake() {
	for w := range q.watchers {
		w.Touch()
	}
}

// unused reports whether nothing would be lost by forgetting the queue.
func (q *queue) unused() bool {
	if len(q.watchers) > 0 || q.saved != q.changes || q.courier != nil {
		return false
	}
	return q.firstExpiry().IsZero()
}

func (q *queue) firstExpiry() (first time.Time) {
	for _, r := range q.window.runs {
		if r.state == acquired && (first.IsZero() || r.expires.Before(first)) {
			first = r.expires
		}
	}
	return first
}

// release ends the locks that match, and returns the number of their records.
func (q *queue) release(match func(status) bool) (records int64) {
	settings := q.group.settings()
	for i := range q.window.runs {
		if r := &q.window.runs[i]; r.state == acquired && match(r.status) {
			records += r.size()
			q.putBack(r, settings)
		}
	}
	if records > 0 {
		q.changed()
		q.wake()
	}
	return records
}

// putBack makes a run available again, or archives it if it has reached the delivery limit.
func (q *queue) putBack(r *run, settings Settings) {
	if r.deliveries < settings.DeliveryLimit {
		r.status = status{deliveries: r.deliveries}
		return
	}
	q.group.m.metrics.exhausted.Add(float64(r.size()))
	q.archive(r, statestore.Exhausted, settings)
}

// archive ends the deliveries of a run. In a group with a dead-letter topic, the courier finishes it later.
func (q *queue) archive(r *run, reason statestore.Reason, settings Settings) {
	if !settings.DeadLetters {
		r.finish()
		return
	}
	r.status = status{state: archiving, reason: reason, deliveries: r.deliveries}
	q.startCourier()
}

// expireBy makes sure that the locks are checked no later than at.
func (q *queue) expireBy(at time.Time) {
	if at.IsZero() || !q.nextCheck.IsZero() && !at.Before(q.nextCheck) {
		return
	}
	if q.nextCheck = at; q.timer == nil {
		q.timer = time.AfterFunc(time.Until(at), q.expire)
	} else {
		q.timer.Reset(time.Until(at))
	}
}

func (q *queue) expire() {
	g := q.group
	g.mu.Lock()
	defer g.mu.Unlock()
	if q.err != nil {
		return
	}
	now := time.Now()
	g.m.metrics.expired.Add(float64(q.release(func(s status) bool { return !s.expires.After(now) })))
	q.nextCheck = time.Time{}
	q.expireBy(q.firstExpiry())
	g.startWriter()
}
