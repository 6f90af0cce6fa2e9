package wire

import (
	"math/bits"
	"sync"
)

// buffers is a gRPC buffer pool with a size class for every power of two. gRPC's own pool has no class between 32 KiB and
// 1 MiB, and clears a buffer's whole capacity on every use. Both gRPC and codec overwrite what they take from this one.
type buffers [bits.UintSize]sync.Pool

// Get implements mem.BufferPool.
func (p *buffers) Get(length int) *[]byte {
	class := bits.Len(uint(max(length, 1) - 1))
	b, ok := p[class].Get().(*[]byte)
	if !ok {
		b = new(make([]byte, 1<<class))
	}
	*b = (*b)[:length]
	return b
}

// Put implements mem.BufferPool.
func (p *buffers) Put(b *[]byte) {
	if size := uint(cap(*b)); size > 0 {
		p[bits.Len(size)-1].Put(b)
	}
}
