package filecache

import (
	"context"
	"math"
	"sort"
	"sync"

	"github.com/quorate/quorate/core/storage/disk"
)

// A Route is the way that a file's appends take to the disk.
type Route uint8

const (
	// Cached appends go through the page cache.
	Cached Route = iota
	// Direct appends are copied to the pool, and written from there.
	Direct
	// DirectKept is like Direct, but the written bytes stay in the pool for readers.
	DirectKept
)

// minGrowth is how much a file must grow between two calls of Cache.FlushSlow to stay in the pool.
const minGrowth = MaxTail / 4

// A burstTail holds the end of a file in the pool. While it is open, it takes the place of the file's tail.
//
//	                                  written        end
//	                                     v            v
//	| part |      | part |   part   |   part   |  part  |
//	given back: the pool may reuse them | busy: they stay
//
// A gap between parts was appended while the burstTail was closed. Each byte is written once: whole blocks directly, and
// partial ones through the page cache.
type burstTail struct {
	pool *pool

	// writing keeps the writes to the file in order. It is taken before mu, which is never held during a write.
	writing         sync.Mutex
	direct          disk.DirectWriter
	keepsDescriptor bool // the pool has counted that of direct

	mu           sync.Mutex
	route        Route
	open         bool
	parts        []part // ascending
	busy         int    // how many of the last parts
	written, end int64  // positions in the file
	failed       error  // permanent; the busy parts then stay, for readers
	refused      bool   // the file system does not write this file directly
	synced       bool   // since the last writeBack
	seenEnd      int64  // end at the last call of slow
}

// A part is the bytes of a file between two positions, which lie in one buffer.
type part struct {
	loan
	from, to int64
}

// between returns the part's bytes between two positions. It must be busy or pinned.
func (p part) between(from, to int64) []byte {
	from, to = max(from, p.from), min(to, p.to)
	return p.buffer.bytes[from%MaxTail:][:to-from]
}

// shouldOpen reports whether the next append is to open the tail.
func (b *burstTail) shouldOpen() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !b.open && b.route != Cached && b.failed == nil
}

// openAt opens the tail at the end of f, after it has flushed the ordinary tail. If the pool has no room or f no direct
// writes, the route returns to Cached.
func (b *burstTail) openAt(f disk.File, end int64, ordinary *tail) error {
	b.writing.Lock()
	defer b.writing.Unlock()
	// A close that was in progress may have changed the route.
	if !b.shouldOpen() || !b.pool.admits() || !b.direct.Open(f) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.route = Cached
		return nil
	}
	if b.keepsDescriptor = b.pool.takeDescriptor(); !b.keepsDescriptor {
		b.direct.Close()
	}
	if err := ordinary.flush(f); err != nil {
		b.closeDescriptor()
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open, b.seenEnd = true, math.MinInt32
	b.written, b.end = end, end
	return nil
}

// closeDescriptor closes the descriptor for direct writes. The caller holds writing.
func (b *burstTail) closeDescriptor() {
	b.direct.Close()
	if b.keepsDescriptor {
		b.keepsDescriptor = false
		b.pool.giveDescriptor()
	}
}

// append stores as much of p as the pool can take, and returns that length. If that is not all, the file has every
// earlier byte.
func (b *burstTail) append(f disk.File, p []byte) (stored int, err error) {
	if stored = b.store(p); stored < len(p) {
		err = b.close(f)
	}
	return stored, err
}

func (b *burstTail) store(p []byte) (stored int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for b.open && b.failed == nil && stored < len(p) {
		needsBuffer := b.busy == 0 || b.end%MaxTail == 0
		if needsBuffer && !b.borrow() {
			break
		}
		last := &b.parts[len(b.parts)-1]
		n := copy(last.buffer.bytes[b.end%MaxTail:], p[stored:])
		stored += n
		b.end += int64(n)
		last.to = b.end
	}
	return stored
}

// borrow adds an empty part at the end, and forgets the first parts if the pool has reused their buffers.
func (b *burstTail) borrow() bool {
	l, ok := b.pool.take()
	if !ok {
		return false
	}
	for len(b.parts) > b.busy && b.parts[0].ended() {
		b.parts = b.parts[1:]
	}
	b.parts = append(b.parts, part{l, b.end, b.end})
	b.busy++
	return true
}

// overlapping returns the parts that have bytes between two positions.
func (b *burstTail) overlapping(from, to int64) []part {
	if from >= to {
		return nil
	}
	parts := b.parts[sort.Search(len(b.parts), func(i int) bool { return b.parts[i].to > from }):]
	return parts[:sort.Search(len(parts), func(i int) bool { return parts[i].from >= to })]
}

// write writes the bytes up to the last multiple of unit, which is a power of two.
func (b *burstTail) write(f disk.File, unit int64) error {
	b.writing.Lock()
	defer b.writing.Unlock()
	b.mu.Lock()
	from, to, err := b.written, b.end&^(unit-1), b.failed
	b.mu.Unlock()
	if err != nil || to <= from {
		return err
	}
	blocksFrom := min(to, (from+disk.BlockSize-1)&^(disk.BlockSize-1))
	blocksTo := max(blocksFrom, to&^(disk.BlockSize-1))
	if err := b.writeUpTo(blocksFrom, f.WritevAt); err != nil {
		return err
	}
	for at := blocksFrom; at < blocksTo; at += maxDirectWrite {
		if err := b.writeDirectly(f, at, min(at+maxDirectWrite, blocksTo)); err != nil {
			return err
		}
	}
	if err := b.writeUpTo(to, f.WritevAt); err != nil {
		return err
	}
	if !b.keepsDescriptor {
		b.direct.Close()
	}
	return nil
}

// writeDirectly writes the next whole blocks, once the disk's queue is short enough. The caller holds writing.
func (b *burstTail) writeDirectly(f disk.File, from, to int64) error {
	if err := b.pool.inFlight.Acquire(context.Background(), to-from); err != nil {
		return err
	}
	defer b.pool.inFlight.Release(to - from)
	return b.writeUpTo(to, func(pieces [][]byte, at int64) (int64, error) { return b.direct.WritevAt(f, pieces, at) })
}

// writeUpTo makes one write, and gives back the buffers that it completes. The caller holds writing.
func (b *burstTail) writeUpTo(to int64, write func(pieces [][]byte, at int64) (int64, error)) error {
	var pieces [][]byte
	b.mu.Lock()
	from := b.written
	for _, p := range b.overlapping(from, to) {
		pieces = append(pieces, p.between(from, to))
	}
	b.mu.Unlock()
	if len(pieces) == 0 {
		return nil
	}
	_, err := write(pieces, from)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failed, b.refused = err, b.direct.Refused()
	if err != nil {
		return err
	}
	b.written = to
	b.giveBack(to&^(MaxTail-1), b.route != Direct)
	return nil
}

// giveBack returns the busy buffers of the bytes before a position to the pool. The caller holds mu.
func (b *burstTail) giveBack(before int64, keep bool) {
	for _, p := range b.parts[len(b.parts)-b.busy:] {
		if p.from >= before {
			return
		}
		b.pool.give(p.loan, keep)
		b.busy--
	}
}

// close writes the rest, and leaves further appends to the ordinary tail. Readers still find the bytes that are kept.
// Appends call it too, so it writes through the page cache. It waits for the disk only if a direct write is in progress.
func (b *burstTail) close(f disk.File) error {
	b.writing.Lock()
	defer b.writing.Unlock()
	b.mu.Lock()
	wasOpen, end, err := b.open, b.end, b.failed
	b.open = false
	b.mu.Unlock()
	b.closeDescriptor()
	if !wasOpen || err != nil {
		return err
	}
	if err := b.writeUpTo(end, f.WritevAt); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.giveBack(end, b.route != Direct)
	b.route = Cached
	return nil
}

// discard drops all bytes, written or not. No append may be in progress.
func (b *burstTail) discard() {
	b.writing.Lock()
	defer b.writing.Unlock()
	b.closeDescriptor()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.giveBack(b.end, false)
	b.route, b.open, b.parts = Cached, false, nil
	b.written, b.end = 0, 0
}

// writeBack implements File.WriteBack.
func (b *burstTail) writeBack(f disk.File, route Route) (direct bool, err error) {
	b.mu.Lock()
	if b.refused {
		route = Cached
	}
	open, synced := b.open, b.synced
	b.synced = false
	if route != Cached || !open { // close needs the old route
		b.route = route
	}
	b.mu.Unlock()
	switch {
	case route == Cached:
		return false, b.close(f)
	case synced: // the syncs of large appends are writing the file, and this write would only split one of theirs
		return open, nil
	}
	return open, b.write(f, MaxTail)
}

// writeBlocks writes the whole blocks, before a sync.
func (b *burstTail) writeBlocks(f disk.File) error {
	b.mu.Lock()
	b.synced = true
	b.mu.Unlock()
	return b.write(f, disk.BlockSize)
}

// slow reports whether the tail has hardly grown since the previous call.
func (b *burstTail) slow() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	grown := b.end - b.seenEnd
	b.seenEnd = b.end
	return grown < minGrowth
}

// inUse reports whether the tail is open, or has failed to close.
func (b *burstTail) inUse() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.open || b.busy > 0
}
