package filecache

import (
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/consensus/sdk/directbuffer"
)

const (
	// regionBytes is how much memory a pool reserves at a time.
	regionBytes = 16 << 20
	// maxBusy bounds the bytes that have no space on the disk yet, whatever the pool's size.
	maxBusy = 256 << 20 / MaxTail
	// maxInFlight bounds the bytes of all direct writes in progress. A sync of the commit log queues behind them at the disk.
	maxInFlight = 2 << 20
	// maxDirectWrite lets two writes overlap, so that the disk is never idle.
	maxDirectWrite = maxInFlight / 2
	// poolIdleTime is how long a pool keeps its memory after a burst.
	poolIdleTime = time.Minute
)

// A pool holds the buffers of all files during a burst. A buffer is busy until its bytes are written. It is then free,
// or kept for readers until a newer one needs the room.
type pool struct {
	size     int                 // in buffers
	inFlight *semaphore.Weighted // the bytes that are being written directly

	mu          sync.Mutex
	descriptors int // how many more files may keep their descriptor for direct writes
	regions     [][]byte
	made        int
	busy        int
	free        []*buffer // the last one is the most likely to be in the CPU's cache
	kept        []*buffer // oldest first
	lastTake    time.Time // zero while the pool occupies no memory
}

// A buffer holds the bytes of a file between two multiples of MaxTail.
type buffer struct {
	bytes []byte

	mu    sync.RWMutex // readers hold it for a copy, or for a write that does not block
	loans uint64
}

// A loan is one use of a buffer. It ends when the pool reuses the buffer. The file notices that only when it tries to pin the loan.
type loan struct {
	buffer *buffer
	number uint64
}

// pin keeps the loan from ending until unpin. It returns false if the loan has ended.
func (l loan) pin() bool {
	l.buffer.mu.RLock()
	if l.buffer.loans == l.number {
		return true
	}
	l.unpin()
	return false
}

func (l loan) unpin() { l.buffer.mu.RUnlock() }

func (l loan) ended() bool {
	if !l.pin() {
		return true
	}
	l.unpin()
	return false
}

// busyLimit leaves a quarter of the pool to the readers of written buffers.
func (p *pool) busyLimit() int { return min(p.size*3/4, maxBusy) }

// admits reports whether another file may use the pool. The files that use it already need room to grow.
func (p *pool) admits() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.busy < p.busyLimit()*3/4
}

// takeDescriptor reports whether another file may keep its descriptor for direct writes. If so, it must call giveDescriptor.
func (p *pool) takeDescriptor() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.descriptors == 0 {
		return false
	}
	p.descriptors--
	return true
}

func (p *pool) giveDescriptor() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.descriptors++
}

// take returns a busy buffer, unless too many are busy. It never waits for a reader.
func (p *pool) take() (l loan, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busy >= p.busyLimit() {
		return loan{}, false
	}
	if len(p.free) == 0 {
		p.grow()
	}
	if l, ok = p.takeFree(); !ok {
		l, ok = p.takeOldest()
	}
	if ok {
		p.busy++
		p.lastTake = time.Now()
	}
	return l, ok
}

func (p *pool) takeFree() (loan, bool) {
	for i, b := range slices.Backward(p.free) {
		if l, ok := b.tryLend(); ok {
			p.free = slices.Delete(p.free, i, i+1)
			return l, true
		}
	}
	return loan{}, false
}

func (p *pool) takeOldest() (loan, bool) {
	for i, b := range p.kept {
		if l, ok := b.tryLend(); ok {
			copy(p.kept[1:], p.kept[:i]) // the pinned ones stay the oldest
			p.kept = p.kept[1:]
			return l, true
		}
	}
	return loan{}, false
}

// tryLend ends the buffer's loan and starts another, unless a reader has pinned it.
func (b *buffer) tryLend() (loan, bool) {
	if !b.mu.TryLock() {
		return loan{}, false
	}
	defer b.mu.Unlock()
	b.loans++
	return loan{b, b.loans}, true
}

// grow adds a region of free buffers, unless the pool has its size or the system refuses.
func (p *pool) grow() {
	count := min(p.size-p.made, regionBytes/MaxTail)
	if count == 0 {
		return
	}
	region := directbuffer.AllocateFor(p, count*MaxTail)
	if region == nil {
		return
	}
	p.regions = append(p.regions, region)
	p.made += count
	for bytes := range slices.Chunk(region, MaxTail) {
		p.free = append(p.free, &buffer{bytes: bytes})
	}
}

// give takes a busy buffer back. If keep is set, its loan lasts as long as possible.
func (p *pool) give(l loan, keep bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busy--
	if keep {
		p.kept = append(p.kept, l.buffer)
	} else {
		p.free = append(p.free, l.buffer)
	}
}

// bytes returns the size of the buffers that are busy or kept.
func (p *pool) bytes() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return int64(p.busy+len(p.kept)) * MaxTail
}

// idle reports whether no file has used the pool since its memory was freed.
func (p *pool) idle() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.lastTake.IsZero()
}

// trim returns the memory to the system if no buffer is busy, and none was taken for poolIdleTime.
func (p *pool) trim() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.busy > 0 || p.lastTake.IsZero() || time.Since(p.lastTake) < poolIdleTime {
		return
	}
	p.free, p.kept = append(p.free, p.kept...), nil
	for _, b := range p.free {
		if _, ok := b.tryLend(); !ok {
			return // the next call finds the reader gone
		}
	}
	for _, region := range p.regions {
		_ = unix.Madvise(region, unix.MADV_DONTNEED) // after a failure, the memory only stays in use
	}
	p.lastTake = time.Time{}
}
