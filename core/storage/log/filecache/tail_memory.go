package filecache

import (
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/consensus/sdk/hugepage"
)

const (
	// tailBudget bounds the buffers that a cache's tails are filling. Beyond it, appends are written immediately.
	tailBudget = 16 << 20
	// backlogBudget bounds their backlogs. Beyond it, an append writes its file's backlog through the page cache.
	backlogBudget = 16 << 20
	// maxBacklogs is how many tails can have grown to MaxTail, and so keep a descriptor for direct writes.
	maxBacklogs = tailBudget / 2 / MaxTail
)

// tailMemory counts the bytes of a cache's buffers. A nil *tailMemory has none to give.
type tailMemory struct {
	used     atomic.Int64
	backlog  atomic.Int64 // not part of used
	withheld atomic.Bool  // see Cache.WriteThrough

	fewDescriptors bool // tails cannot afford to keep a second one
}

// tailPools holds free buffers, by the bit length of their size.
var tailPools = make([]sync.Pool, bits.Len(MaxTail)+1)

// take returns an empty buffer, or nil if it would exceed MaxTail or bring the total above budget.
func (m *tailMemory) take(size int, budget int64) *[]byte {
	if m == nil || size > MaxTail || m.withheld.Load() {
		return nil
	}
	if m.used.Add(int64(size)) > budget {
		m.used.Add(-int64(size))
		return nil
	}
	return newBuffer(size)
}

// replaceFull moves a full buffer of MaxTail bytes to the backlog's account, and returns an empty one. It
// returns nil if the backlogs are at their budget.
func (m *tailMemory) replaceFull() *[]byte {
	if m.withheld.Load() {
		return nil
	}
	if m.backlog.Add(MaxTail) > backlogBudget {
		m.backlog.Add(-MaxTail)
		return nil
	}
	if b := hugepage.Buffers.Get(); b != nil {
		return &b
	}
	return newBuffer(MaxTail)
}

func newBuffer(size int) *[]byte {
	if b, ok := tailPools[bits.Len(uint(size))].Get().(*[]byte); ok {
		return b
	}
	return new(make([]byte, 0, size))
}

func (m *tailMemory) give(b *[]byte) {
	m.used.Add(-int64(cap(*b)))
	recycle(b)
}

// giveFull frees a buffer of a backlog.
func (m *tailMemory) giveFull(b *[]byte) {
	m.backlog.Add(-MaxTail)
	recycle(b)
}

func recycle(b *[]byte) {
	if hugepage.Buffers.Put(*b) {
		return
	}
	*b = (*b)[:0]
	tailPools[bits.Len(uint(cap(*b)))].Put(b)
}
