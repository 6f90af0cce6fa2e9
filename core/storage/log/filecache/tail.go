package filecache

import (
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/consensus/sdk/directbuffer"
	"github.com/quorate/quorate/core/storage/disk"
)

// A tail's buffer starts at minTail bytes and doubles each time it fills, up to MaxTail. The kernel
// stores large aligned writes at a fraction of the cost of small ones.
const (
	minTail = 4 << 10
	// MaxTail is a multiple of every buffer's size, so no buffer straddles a multiple of it.
	MaxTail = directbuffer.BufferSize
)

// tail holds the bytes that were appended to a file and not yet written to it.
type tail struct {
	memory *tailMemory

	// limit is 1 + the position of the first buffered byte, or 0 without a buffer. It lets readers of
	// earlier bytes skip mu.
	limit atomic.Int64

	mu      sync.Mutex
	buffer  *[]byte
	failed  error // permanent; the buffer then stays, for readers
	seenEnd int64 // the file's size at the last call of slow
}

// append stores p, which belongs at the end of the file. It writes the tail and p up to the last multiple of the
// buffer's size, and keeps the rest.
func (t *tail) append(f disk.File, p []byte, at int64) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failed != nil {
		return t.failed
	}
	if t.buffer == nil {
		if t.buffer = t.memory.take(minTail, tailBudget); t.buffer == nil {
			_, err := f.WriteAt(p, at)
			return err
		}
		t.limit.Store(at + 1)
	}
	size := cap(*t.buffer)
	if cut := (at + int64(len(p))) &^ int64(size-1); cut > at {
		if _, t.failed = f.WritevAt([][]byte{*t.buffer, p[:cut-at]}, t.limit.Load()-1); t.failed != nil {
			return t.failed
		}
		p, *t.buffer = p[cut-at:], (*t.buffer)[:0]
		t.limit.Store(cut + 1)
		// Growing stops at half of the budget, which leaves small buffers for other files.
		if larger := t.memory.take(2*size, tailBudget/2); larger != nil {
			t.memory.give(t.buffer)
			t.buffer = larger
		}
	}
	*t.buffer = append(*t.buffer, p...)
	return nil
}

// startsBefore reports whether bytes before position end may be buffered.
func (t *tail) startsBefore(end int64) bool {
	limit := t.limit.Load()
	return limit != 0 && limit <= end
}

// read fills the part of p that is buffered. The first inFile bytes of p remain to be read from the file.
func (t *tail) read(p []byte, at int64) (inFile, copied int) {
	end := at + int64(len(p))
	if !t.startsBefore(end) {
		return len(p), 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.startsBefore(end) {
		return len(p), 0
	}
	from := t.limit.Load() - 1
	inFile = int(max(0, from-at))
	skip := min(max(0, at-from), int64(len(*t.buffer)))
	return inFile, copy(p[inFile:], (*t.buffer)[skip:])
}

// slow reports whether the tail still holds bytes that it held at the previous call, or has received
// none since.
func (t *tail) slow() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.buffer == nil {
		return false
	}
	start, seen := t.limit.Load()-1, t.seenEnd
	t.seenEnd = start + int64(len(*t.buffer))
	return start < seen || t.seenEnd == seen || t.failed != nil
}

// flush writes the buffered bytes and releases the buffer.
func (t *tail) flush(f disk.File) error {
	if t.limit.Load() == 0 {
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failed == nil && t.buffer != nil && len(*t.buffer) > 0 {
		_, t.failed = f.WritevAt([][]byte{*t.buffer}, t.limit.Load()-1)
	}
	if t.failed == nil {
		t.release()
	}
	return t.failed
}

// discard frees the buffer of a file that is being closed.
func (t *tail) discard() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.release()
}

// release frees the buffer. The caller holds mu.
func (t *tail) release() {
	if t.buffer != nil {
		t.memory.give(t.buffer)
		t.buffer = nil
		t.limit.Store(0)
	}
}
