package replica

import (
	"math"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/quorate/quorate/core/metadata"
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
}

func (q *quotas) set(c metadata.BrokerConfig) {
	q.sent.set(c.Int64("leader.replication.throttled.rate"))
	q.copied.set(c.Int64("follower.replication.throttled.rate"))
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

// limit caps a follower's read at the remaining quota, and reports whether the read counts towards it.
// used is what the response already takes from the quota, and room is the space left in it. Followers in
// or about to join the ISR are never capped, because producers wait for them.
func (lr *leaderRole) limit(r ReadRequest, used, room int) (_ ReadRequest, throttled bool) {
	l := lr.leadership.Load()
	if l == nil || !l.settings.sendThrottled.has(lr.key.partition) {
		return r, false
	}
	now := time.Now()
	switch left := lr.m.quotas.sent.left(now) - used; {
	case lr.keepsISR(l, r.Replica.ID, now):
	case left <= 0:
		r.MaxBytes, r.MinOne = 0, false
	default:
		// A batch larger than one second's quota must still get through.
		r.MinOne = r.MinOne || room >= r.MaxBytes
		r.MaxBytes = min(r.MaxBytes, left)
	}
	return r, true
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

// boundByQuota reports whether this follower is throttled and outside the ISR.
func (r *followerRole) boundByQuota() bool {
	l := r.leadership.Load()
	return l != nil && l.settings.copyThrottled.has(r.key.partition) && !l.inISR(r.m.cfg.BrokerID)
}

// awaitsQuota reports whether this follower waits before it copies more: it is throttled, the
// quota is used up, and it lacks committed records.
func (r *followerRole) awaitsQuota(now time.Time) bool {
	if !r.boundByQuota() || r.m.quotas.copied.left(now) > 0 {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.leaderHighWatermark < 0 || r.log.End() < r.leaderHighWatermark
}

// countCopied counts the bytes fetched for a throttled replica.
func (r *followerRole) countCopied(bytes int) {
	if l := r.leadership.Load(); l != nil && l.settings.copyThrottled.has(r.key.partition) {
		r.m.quotas.copied.count(bytes, time.Now())
		r.m.metrics.throttledBytes.WithLabelValues("follower").Add(float64(bytes))
	}
}
