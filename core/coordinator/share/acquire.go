package share

import (
	"time"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

// maxSpan bounds the offsets in progress even when a large batch is finished beyond the lock limit.
const maxSpan = statestore.MaxRanges - 1

// appetite is what a fetch may still take.
type appetite struct {
	member   string
	settings Settings
	expires  time.Time // of the locks, until the response is ready
	records  int64
	bytes    int
	exact    bool // do not exceed records to finish a batch
	fed      bool // it has acquired something

	rangeSize int64 // see FetchRequest.BatchSize
}

func (a *appetite) sated() bool { return a.records <= 0 || a.bytes <= 0 && a.fed }

// portion is what one fetch has acquired from one queue.
type portion struct {
	change
	acquired []protocol.AcquiredRecords
	records  []protocol.Records
	next     int64 // the offset after its last batch; a response's batches ascend
}

// next returns the offset from which a fetch should read, or false if the window is full.
func (q *queue) next(from int64, settings Settings) (int64, bool) {
	r := q.window.nextAvailable(from)
	return r.first, r.deliveries > 0 || r.first-q.window.start < min(settings.MaxLocks, maxSpan)
}

// minPatience is the shortest wait of a fetch at a full window.
const minPatience = 2 * time.Millisecond

// answerBy returns when a fetch should stop waiting, if the window is full and the member holds locks in it. A client
// that fetches ahead cannot acknowledge while its fetch waits, so it would stall the whole group until MaxWait. The wait
// equals the age of the member's oldest lock, and therefore doubles with each fetch of a slow member.
func (q *queue) answerBy(member string, settings Settings, now time.Time) (_ time.Time, ok bool) {
	if _, room := q.next(0, settings); room {
		return time.Time{}, false
	}
	age := time.Duration(-1) // as for locks that are not handed over yet
	for _, r := range q.window.runs {
		if r.state == acquired && r.holder == member {
			age = max(age, settings.LockDuration-r.expires.Sub(now))
		}
	}
	return now.Add(max(age, minPatience)), age >= 0
}

// acquire locks available records in batches, which were read from an offset on. It returns the first and last batch
// that it took records from, or -1, and whether the window has changed.
func (q *queue) acquire(batches []batch, from int64, a *appetite, p *portion) (first, last int, changed bool) {
	first, last = -1, -1
	for i, b := range batches {
		size := b.size
		if last >= 0 { // the batches in between are sent too, and clients pass over them
			size = b.at + b.size - batches[last+1].at
		}
		if _, room := q.next(from, a.settings); !room || a.sated() || a.fed && size > a.bytes {
			break
		}
		// Offsets before the batch were removed by compaction.
		empty := b.first - 1
		if b.void {
			empty = b.last
		}
		if q.window.nextAvailable(from).first <= empty {
			q.window.skip(from, empty)
			q.window.tidy()
			changed = true
		}
		took, touched := q.acquireBatch(b, max(from, empty+1), a, p)
		changed, from = changed || touched, b.last+1
		if !took {
			continue
		}
		if first < 0 {
			first = i
		}
		last, a.bytes, p.next = i, a.bytes-size, from
	}
	return first, last, changed
}

// acquireBatch locks the available offsets of a batch from first on.
func (q *queue) acquireBatch(b batch, first int64, a *appetite, p *portion) (took, changed bool) {
	limit, last, rationed := a.settings.DeliveryLimit, b.last, false
	for first <= last {
		r := q.window.nextAvailable(first)
		if r.last = min(r.last, last); r.deliveries == 0 {
			r.last = min(r.last, q.lastToLock(r.first, a, took))
		}
		if r.first > r.last || a.records <= 0 && (a.exact || !took) {
			break
		}
		if r.deliveries >= limit { // its last delivery ended with the previous leader, or the limit was lowered
			q.window.change(r.first, r.last, func(c *run) { q.putBack(c, a.settings) })
			first, changed = r.last+1, true
			continue
		}
		if most := ration(b, r.deliveries, limit); most > 0 {
			if a.fed && (!rationed || r.deliveries == limit-1) {
				a.records = 0
				break
			}
			a.records, a.exact, rationed = min(a.records, most), true, true
		}
		if a.exact {
			r.last = min(r.last, r.first+a.records-1)
		}
		q.window.change(r.first, r.last, func(c *run) {
			c.status = status{state: acquired, deliveries: r.deliveries + 1, holder: a.member, expires: a.expires}
		})
		p.add(protocol.AcquiredRecords{First: r.first, Last: r.last, Deliveries: r.deliveries + 1}, r.first == b.first && p.rangeIsFull(a))
		first, a.records, a.fed, took, changed = r.last+1, a.records-r.size(), true, true, true
	}
	if rationed {
		a.records = 0
	}
	return took, changed
}

// ration returns how many records a fetch may have if one of them has been delivered that often, or 0 for any number.
// From half the limit on, each attempt halves the batch, and the last one goes alone. So a record that crashes its
// consumer takes no others with it.
func ration(b batch, deliveries, limit int16) int64 {
	switch suspect := max(2, (limit+1)/2); {
	case deliveries < suspect:
		return 0
	case deliveries == limit-1:
		return 1
	default:
		return max(1, (b.last-b.first+1)>>(deliveries-suspect+1))
	}
}

// lastToLock returns the last offset that may be delivered for the first time, in a batch from first on.
func (q *queue) lastToLock(first int64, a *appetite, begun bool) int64 {
	limit := q.window.start + min(a.settings.MaxLocks, maxSpan) - 1
	if !a.exact && (begun || first <= limit) {
		return q.window.start + maxSpan - 1
	}
	return limit
}

// rangeIsFull reports whether the last range has the size that the member prefers.
func (p *portion) rangeIsFull(a *appetite) bool {
	n := len(p.acquired) - 1
	return n >= 0 && !a.exact && a.rangeSize > 0 && p.acquired[n].Last-p.acquired[n].First+1 >= a.rangeSize
}

// add extends the last range if possible, unless apart is set.
func (p *portion) add(r protocol.AcquiredRecords, apart bool) {
	if n := len(p.acquired) - 1; !apart && n >= 0 && p.acquired[n].Last+1 == r.First && p.acquired[n].Deliveries == r.Deliveries {
		p.acquired[n].Last = r.Last
	} else {
		p.acquired = append(p.acquired, r)
	}
}

// handOver starts the locks of a stored portion, and reports whether the member still holds all of it.
func (p *portion) handOver(a *appetite, now time.Time) bool {
	q, held := p.queue, p.heldBy(a)
	for _, r := range p.acquired {
		if q.err != nil || !q.window.all(r.First, r.Last, held) {
			return false
		}
	}
	expires := now.Add(a.settings.LockDuration)
	for _, r := range p.acquired {
		q.window.change(r.First, r.Last, func(c *run) { c.expires = expires })
		q.group.m.metrics.delivered.Add(float64(r.Last - r.First + 1))
	}
	q.window.tidy()
	q.expireBy(expires)
	return true
}

func (p *portion) heldBy(a *appetite) func(status) bool {
	return func(s status) bool { return s.state == acquired && s.holder == a.member && s.expires.Equal(a.expires) }
}

// giveBack undoes a portion that is not delivered, so that it does not count as an attempt.
func (p *portion) giveBack(a *appetite) {
	q, held := p.queue, p.heldBy(a)
	if q.err != nil {
		return
	}
	for _, r := range p.acquired {
		q.window.change(r.First, r.Last, func(c *run) {
			if held(c.status) {
				c.status = status{deliveries: c.deliveries - 1}
			}
		})
	}
	q.changed()
	q.wake()
}
