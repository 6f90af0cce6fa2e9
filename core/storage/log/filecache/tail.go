package filecache

import (
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/consensus/sdk/hugepage"
	"github.com/quorate/quorate/core/storage/disk"
)

// A tail's buffer starts at minTail bytes and doubles each time it fills, up to MaxTail. The kernel
// stores large aligned writes at a fraction of the cost of small ones.
const (
	minTail = 4 << 10
	// MaxTail is a multiple of every buffer's size, so no buffer straddles a multiple of it.
	MaxTail = hugepage.BufferSize
)

// tail holds the bytes that were appended to a file and not yet written to it.
type tail struct {
	memory *tailMemory

	// limit is 1 + the position of the first buffered byte, or 0 without a buffer. It lets readers of
	// earlier bytes skip mu.
	limit atomic.Int64

	// writing keeps the writes to the file in order. It is taken before mu.
	writing sync.Mutex
	direct  disk.DirectWriter // used under writing, and closed by release

	mu      sync.Mutex
	backlog backlog // precedes buffer
	buffer  *[]byte
	failed  error // permanent; the buffers then stay, for readers
	seenEnd int64 // the file's size at the last call of slow
}

// append stores p, which belongs at the end of the file.
func (t *tail) append(f disk.File, p []byte, at int64) error {
	kept := t.keep(p, at)
	if kept == len(p) {
		return nil
	}
	return t.write(f, p[kept:], at+int64(kept))
}

// keep buffers as much of p as it can without a write, and returns that length. It does not wait for
// writeBacklog.
func (t *tail) keep(p []byte, at int64) (kept int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failed != nil || t.buffer == nil {
		return 0
	}
	for {
		size := cap(*t.buffer)
		room := size - int((at+int64(kept))%int64(size))
		if len(p)-kept < room {
			*t.buffer = append(*t.buffer, p[kept:]...)
			return len(p)
		}
		if !t.backlog.open || len(*t.buffer)+room != MaxTail {
			return kept
		}
		next := t.memory.replaceFull()
		if next == nil {
			return kept
		}
		*t.buffer = append(*t.buffer, p[kept:kept+room]...)
		t.backlog.buffers, t.buffer = append(t.backlog.buffers, t.buffer), next
		kept += room
	}
}

// write writes the tail and p up to the last multiple of the buffer's size, and keeps the rest.
func (t *tail) write(f disk.File, p []byte, at int64) error {
	t.writing.Lock()
	defer t.writing.Unlock()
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
		if _, t.failed = f.WritevAt(t.backlog.pieces(*t.buffer, p[:cut-at]), t.limit.Load()-1); t.failed != nil {
			return t.failed
		}
		t.backlog.drop(t.backlog.size(), t.memory)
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

// writeBacklog implements File.WriteBacklog. It releases mu during the write, which waits for the disk.
func (t *tail) writeBacklog(f disk.File, collect bool) (Range, error) {
	t.writing.Lock()
	defer t.writing.Unlock()
	t.mu.Lock()
	t.backlog.open = collect
	written, pieces, err := Range{t.limit.Load() - 1, t.backlog.size()}, t.backlog.pieces(), t.failed
	t.mu.Unlock()
	if err != nil || written.Bytes == 0 {
		return Range{}, err
	}
	bypassed := false
	if collect {
		bypassed, err = t.writeDirect(f, pieces, written.Position)
	} else {
		_, err = f.WritevAt(pieces, written.Position) // a reader has appeared, or the burst is over
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.failed = err
	if err == nil {
		t.backlog.drop(written.Bytes, t.memory)
		t.limit.Add(written.Bytes)
	}
	if !bypassed {
		return Range{}, err
	}
	return written, nil
}

// writeDirect writes past the page cache. The caller holds writing.
func (t *tail) writeDirect(f disk.File, pieces [][]byte, at int64) (bypassed bool, err error) {
	bypassed, err = t.direct.WritevAt(f, pieces, at)
	if t.memory.fewDescriptors {
		t.direct.Close()
	}
	return bypassed, err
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
	skip := max(0, at-from)
	copied = t.backlog.read(p[inFile:], skip)
	skip = min(max(0, skip-t.backlog.size()), int64(len(*t.buffer)))
	return inFile, copied + copy(p[inFile+copied:], (*t.buffer)[skip:])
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
	t.seenEnd = start + t.backlog.size() + int64(len(*t.buffer))
	return start < seen || t.seenEnd == seen || t.failed != nil
}

// flush writes the buffered bytes and releases the buffers.
func (t *tail) flush(f disk.File) error {
	if t.limit.Load() == 0 {
		return nil
	}
	t.writing.Lock()
	defer t.writing.Unlock()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.failed == nil && t.buffer != nil && t.backlog.size()+int64(len(*t.buffer)) > 0 {
		_, t.failed = f.WritevAt(t.backlog.pieces(*t.buffer), t.limit.Load()-1)
	}
	if t.failed == nil {
		t.release()
	}
	return t.failed
}

// discard frees the buffers of a file that is being closed. Only slow can still be called.
func (t *tail) discard() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.release()
}

// release frees the buffers and the direct descriptor. The caller holds mu, and no write is in progress.
func (t *tail) release() {
	if t.buffer != nil {
		t.backlog.drop(t.backlog.size(), t.memory)
		t.memory.give(t.buffer)
		t.buffer = nil
		t.limit.Store(0)
	}
	t.direct.Close()
}
