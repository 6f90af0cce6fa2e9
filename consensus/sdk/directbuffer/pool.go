// Package directbuffer provides the buffers for direct writes, in transparent huge pages (ADR 0015).
//
// The kernel pins every page of a direct write, and passes each physically contiguous run to the disk
// separately. A buffer in a huge page is one run instead of 64. Without huge pages, the buffers are
// ordinary memory.
//
// The garbage collector does not free a buffer, so its holder must return it. All methods are safe for
// concurrent use.
package directbuffer

import (
	"math"
	"math/bits"
	"runtime"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// BufferSize is the capacity of a buffer from Get, in bytes.
	BufferSize = pageSize / perPage

	pageSize = 2 << 20
	perPage  = 8 // the bits of page.taken
	allTaken = math.MaxUint8
	// maxPages covers the commit log's queue and the buffers of all segments.
	maxPages = 32
)

// Buffers is the process's pool.
var Buffers Pool

// A Pool lends buffers from one range of addresses, which it reserves on first use and never gives back.
// The zero value is ready for use.
type Pool struct {
	mu       sync.Mutex
	reserved bool
	memory   []byte // aligned to pageSize; nil unless the reservation succeeded
	pages    [maxPages]page
}

type page struct {
	taken    uint8 // a bit for each buffer
	resident bool
	recent   bool // a buffer was returned since the last Trim
}

// Get returns an empty buffer, or nil if none is left. It prefers low addresses, so a light load
// occupies few pages.
func (p *Pool) Get() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.reservePages() {
		if pg := &p.pages[i]; pg.taken != allTaken {
			slot := bits.TrailingZeros8(^pg.taken)
			pg.taken, pg.resident = pg.taken|1<<slot, true
			at := i*pageSize + slot*BufferSize
			return p.memory[at : at : at+BufferSize]
		}
	}
	return nil
}

// GetPage returns an empty buffer that is a whole huge page, or nil if none is left.
func (p *Pool) GetPage() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.reservePages() {
		if pg := &p.pages[i]; pg.taken == 0 {
			pg.taken, pg.resident = allTaken, true
			return p.memory[i*pageSize:][:0:pageSize]
		}
	}
	return nil
}

// reservePages reserves the range on its first call, and returns the number of pages in it. The caller holds mu.
func (p *Pool) reservePages() int {
	if !p.reserved {
		p.reserved, p.memory = true, Allocate(maxPages*pageSize)
	}
	return len(p.memory) / pageSize
}

// Put takes b back if it came from Get or GetPage, and reports whether it did.
func (p *Pool) Put(b []byte) bool {
	if cap(b) != BufferSize && cap(b) != pageSize {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	at := address(b) - address(p.memory) // wraps around for a lower address
	if at >= uintptr(len(p.memory)) {
		return false
	}
	pg, slots := &p.pages[at/pageSize], uint8(1)<<(at%pageSize/BufferSize)
	if cap(b) == pageSize {
		slots = allTaken
	}
	if pg.taken&slots != slots {
		panic("directbuffer: a buffer was returned twice")
	}
	pg.taken, pg.recent = pg.taken&^slots, true
	return true
}

// Lent returns the number of buffers that have not been returned. A page counts as the buffers that it covers.
func (p *Pool) Lent() (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, pg := range &p.pages {
		n += bits.OnesCount8(pg.taken)
	}
	return n
}

// Trim frees the pages that have not been used since the previous call.
func (p *Pool) Trim() {
	for i := range maxPages {
		p.trim(i)
	}
}

func (p *Pool) trim(i int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	pg := &p.pages[i]
	if pg.resident && pg.taken == 0 && !pg.recent {
		pg.resident = unix.Madvise(p.memory[i*pageSize:][:pageSize], unix.MADV_DONTNEED) != nil
	}
	pg.recent = false
}

// Allocate returns size bytes that start at a huge page, or nil if the system refuses. They are never
// freed, but occupy memory only once they are used.
func Allocate(size int) []byte { return align(reserve(size+pageSize), size) }

// AllocateFor is like Allocate, but the bytes are freed once their owner is unreachable.
func AllocateFor[T any](owner *T, size int) []byte {
	memory := reserve(size + pageSize)
	if memory != nil {
		runtime.AddCleanup(owner, release, memory)
	}
	return align(memory, size)
}

// align returns the size bytes of memory that start at its first huge page, or nil without memory.
func align(memory []byte, size int) []byte {
	if memory == nil {
		return nil
	}
	memory = memory[-address(memory)%pageSize:][:size:size]
	_ = unix.Madvise(memory, adviseHuge) // fails if the kernel has no huge pages
	return memory
}

func address(b []byte) uintptr { return uintptr(unsafe.Pointer(unsafe.SliceData(b))) }
