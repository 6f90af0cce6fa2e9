package producer

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

// LastStable returns the last stable offset for a high watermark: the first offset of the oldest
// transaction that is open or whose marker is not below the high watermark, or else the high watermark.
//
// The caller must load the high watermark before the call. A transaction that starts in between then
// starts at or after it, so the result can only be too low.
func (ps *State) LastStable(highWatermark int64) int64 {
	ps.Decide(highWatermark)
	return min(highWatermark, ps.txns.first.Load())
}

// Decide forgets the transactions whose markers are below the high watermark.
func (ps *State) Decide(highWatermark int64) {
	if ps.txns.next.Load() < highWatermark {
		ps.txns.decide(highWatermark)
	}
}

// OpenTransactions returns the number of transactions that have records but no marker.
func (ps *State) OpenTransactions() int { return ps.txns.count() }

// none means that there is no such transaction.
const none = math.MaxInt64

// undecided tracks the transactions that hold back the last stable offset. It is safe for concurrent
// use and calls nothing while it holds its mutex.
type undecided struct {
	first atomic.Int64 // lowest first offset of any undecided transaction, or none
	next  atomic.Int64 // offset of the first marker in ended, or none

	mu    sync.Mutex
	open  []int64    // first offsets of the transactions without a marker, ascending
	ended []endedTxn // transactions whose marker is not yet committed, in marker order
}

// endedTxn is a transaction with its marker.
type endedTxn struct{ first, marker int64 }

func (u *undecided) decide(highWatermark int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	n := 0
	for n < len(u.ended) && u.ended[n].marker < highWatermark {
		n++
	}
	u.ended = slices.Delete(u.ended, 0, n)
	u.publish()
}

// begin adds a transaction that starts after all others.
func (u *undecided) begin(first int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.open = append(u.open, first)
	u.publish()
}

// end records a transaction's marker and returns what the last stable offset will be once the marker
// is committed.
func (u *undecided) end(first, marker int64) (lastStable int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if i, ok := slices.BinarySearch(u.open, first); ok {
		u.open = slices.Delete(u.open, i, i+1)
	}
	u.ended = append(u.ended, endedTxn{first, marker})
	u.publish()
	if len(u.open) > 0 {
		return u.open[0]
	}
	return marker + 1
}

// reset replaces the state with the first offsets of the open transactions.
func (u *undecided) reset(open []int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	slices.Sort(open)
	u.open, u.ended = open, nil
	u.publish()
}

// publish stores what readers see. u.mu is held.
func (u *undecided) publish() {
	first, next := int64(none), int64(none)
	if len(u.open) > 0 {
		first = u.open[0]
	}
	if len(u.ended) > 0 {
		next = u.ended[0].marker
	}
	for _, e := range u.ended {
		first = min(first, e.first)
	}
	u.first.Store(first)
	u.next.Store(next)
}

func (u *undecided) count() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.open)
}
