package replica

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	names "github.com/quorate/quorate/core/cluster/settings"
)

// quota limits the rate of throttled replication (KIP-73). Excess bytes are a debt that blocks further
// traffic until it is paid off.
type quota struct {
	mu        sync.Mutex
	perSecond int64
	paid      time.Time // when the bytes counted so far are paid off
}

// maxCredit is how long unused bytes accumulate. It must exceed a fetch's wait, or the rate could not
// be reached.
const maxCredit = time.Second

// set changes the rate immediately and clears any debt.
func (q *quota) set(perSecond int64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.perSecond != perSecond {
		q.perSecond, q.paid = perSecond, time.Time{}
	}
}

// limited reports whether a rate is set.
func (q *quota) limited() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.perSecond != math.MaxInt64
}

// left returns how many bytes may be transferred now.
func (q *quota) left(now time.Time) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	credit := max(0, min(now.Sub(q.paid), maxCredit)).Seconds()
	return int(min(credit*float64(q.perSecond), math.MaxInt32))
}

// count records transferred bytes.
func (q *quota) count(bytes int, now time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if bytes == 0 || q.perSecond == 0 {
		return
	}
	if earliest := now.Add(-maxCredit); q.paid.Before(earliest) {
		q.paid = earliest
	}
	q.paid = q.paid.Add(time.Duration(float64(bytes) / float64(q.perSecond) * float64(time.Second)))
}

// quotas holds one broker's replication quotas.
type quotas struct {
	sent   quota // bytes sent to followers: leader.replication.throttled.rate
	copied quota // bytes copied from leaders: follower.replication.throttled.rate
	// The same for replicas that a reassignment adds: reassignment.throttled.rate.
	sentAdded, copiedAdded quota
}

func (q *quotas) set(c metadata.BrokerConfig) {
	q.sent.set(c.Int64("leader.replication.throttled.rate"))
	q.copied.set(c.Int64("follower.replication.throttled.rate"))
	q.sentAdded.set(c.Int64(names.ReassignmentRate))
	q.copiedAdded.set(c.Int64(names.ReassignmentRate))
}

// quotaKinds says why a replica is throttled: its topic lists it, or a reassignment adds it. If both hold, both quotas
// apply.
type quotaKinds struct{ listed, added bool }

// quotaBytes counts the bytes of one response: for each kind of quota, and for either.
type quotaBytes struct{ listed, added, either int }

func (b *quotaBytes) add(kinds quotaKinds, bytes int) {
	if kinds.listed {
		b.listed += bytes
	}
	if kinds.added {
		b.added += bytes
	}
	if kinds != (quotaKinds{}) {
		b.either += bytes
	}
}

// countSent counts the throttled bytes of a response to a follower.
func (s *fetchService) countSent(b quotaBytes) {
	if b.either == 0 {
		return
	}
	now := time.Now()
	s.quotas.sent.count(b.listed, now)
	s.quotas.sentAdded.count(b.added, now)
	s.metrics.throttledBytes.WithLabelValues("leader").Add(float64(b.either))
}

// throttledPartitions are the partitions of a topic whose replica on this broker is
// throttled. A nil value is the empty set.
type throttledPartitions struct {
	all     bool
	numbers map[int32]bool
}

func (t *throttledPartitions) has(partition int32) bool {
	return t != nil && (t.all || t.numbers[partition])
}

// parseThrottled returns the partitions that a value names for a broker: "*", or "partition:broker,...".
// The value was checked when it was set.
func parseThrottled(value string, broker int32) *throttledPartitions {
	if value == "" {
		return nil
	}
	list := &throttledPartitions{all: value == "*", numbers: map[int32]bool{}}
	for pair := range strings.SplitSeq(value, ",") {
		partition, on, _ := strings.Cut(strings.TrimSpace(pair), ":")
		n, err := strconv.ParseInt(partition, 10, 32)
		if id, idErr := strconv.ParseInt(on, 10, 32); err == nil && idErr == nil && int32(id) == broker {
			list.numbers[int32(n)] = true
		}
	}
	return list
}

// limit caps a follower's read at the remaining quota, and returns the quotas that the read counts towards.
// used is what the response already takes from them, and room is the space left in it. Followers in
// or about to join the ISR are never capped, because producers wait for them.
func (lr *leaderRole) limit(r ReadRequest, used quotaBytes, room int) (ReadRequest, quotaKinds) {
	l, q := lr.current(), &lr.host.quotas
	if l == nil {
		return r, quotaKinds{}
	}
	kinds := quotaKinds{
		listed: l.settings.sendThrottled.has(lr.key.partition),
		added:  slices.Contains(l.adding, r.Replica.ID) && q.sentAdded.limited(),
	}
	if kinds == (quotaKinds{}) {
		return r, kinds
	}
	now, left := time.Now(), math.MaxInt
	if kinds.listed {
		left = q.sent.left(now) - used.listed
	}
	if kinds.added {
		left = min(left, q.sentAdded.left(now)-used.added)
	}
	switch {
	case lr.keepsISR(l, r.Replica.ID, now):
	case left <= 0:
		r.MaxBytes, r.MinOne = 0, false
	default:
		// A batch larger than one second's quota must still get through.
		r.MinOne = r.MinOne || room >= r.MaxBytes
		r.MaxBytes = min(r.MaxBytes, left)
	}
	return r, kinds
}

// keepsISR reports whether a follower is in the ISR or about to join it.
func (lr *leaderRole) keepsISR(l *leadership, id int32, now time.Time) bool {
	if l.inISR(id) {
		return true
	}
	lr.mu.Lock()
	defer lr.mu.Unlock()
	v := lr.view(l, now)
	return lr.followers.KeepsUp(id, &v)
}

// throttled returns the quotas that this follower's fetches count towards. l may be nil.
func (r *followerRole) throttled(l *leadership) quotaKinds {
	if l == nil {
		return quotaKinds{}
	}
	return quotaKinds{
		listed: l.settings.copyThrottled.has(r.key.partition),
		added:  slices.Contains(l.adding, r.host.cfg.BrokerID) && r.host.quotas.copiedAdded.limited(),
	}
}

// boundByQuota reports whether this follower is throttled and outside the ISR.
func (r *followerRole) boundByQuota() bool {
	l := r.current()
	return r.throttled(l) != quotaKinds{} && !l.inISR(r.host.cfg.BrokerID)
}

// awaitsQuota reports whether this follower waits before it copies more: it is throttled, a
// quota is used up, and it lacks committed records.
func (r *followerRole) awaitsQuota(now time.Time) bool {
	if !r.boundByQuota() {
		return false
	}
	kinds, q := r.throttled(r.current()), &r.host.quotas
	if usedUp := kinds.listed && q.copied.left(now) <= 0 || kinds.added && q.copiedAdded.left(now) <= 0; !usedUp {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.leaderHighWatermark < 0 || r.log.End() < r.leaderHighWatermark
}

// countCopied counts the bytes fetched for a throttled replica.
func (r *followerRole) countCopied(bytes int) {
	kinds := r.throttled(r.current())
	if kinds == (quotaKinds{}) {
		return
	}
	var b quotaBytes
	b.add(kinds, bytes)
	now := time.Now()
	r.host.quotas.copied.count(b.listed, now)
	r.host.quotas.copiedAdded.count(b.added, now)
	r.host.metrics.throttledBytes.WithLabelValues("follower").Add(float64(bytes))
}
