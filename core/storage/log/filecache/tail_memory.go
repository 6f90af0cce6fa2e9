package filecache

import (
	"math/bits"
	"sync"
	"sync/atomic"
)

// tailBudget bounds the buffers that a cache's tails are filling. Beyond it, appends are written immediately.
const tailBudget = 16 << 20

// tailMemory counts the bytes of a cache's buffers. A nil *tailMemory has none to give.
type tailMemory struct {
	used     atomic.Int64
	withheld atomic.Bool // see Cache.WriteThrough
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
	if b, ok := tailPools[bits.Len(uint(size))].Get().(*[]byte); ok {
		return b
	}
	return new(make([]byte, 0, size))
}

func (m *tailMemory) give(b *[]byte) {
	m.used.Add(-int64(cap(*b)))
	*b = (*b)[:0]
	tailPools[bits.Len(uint(cap(*b)))].Put(b)
}
