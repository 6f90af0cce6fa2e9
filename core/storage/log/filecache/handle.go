package filecache

import (
	"io"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/quorate/quorate/core/storage/disk"
)

// Handle is an open file that stays open until Release.
type Handle struct {
	file    disk.File
	holders atomic.Int64 // users plus the File itself; the last one closes the handle
	tail    tail
	burst   atomic.Pointer[burstTail] // nil until the file is part of a burst

	// Syncs take turns, because the kernel reports a lost write to only one of them.
	syncing sync.Mutex
	syncErr error // permanent
}

// hold adds a holder. It returns false if the handle is being closed.
func (h *Handle) hold() bool {
	for {
		n := h.holders.Load()
		if n == 0 {
			return false
		}
		if h.holders.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// Release drops a hold. Dropping the last hold closes the descriptor.
func (h *Handle) Release() error {
	if h.holders.Add(-1) > 0 {
		return nil
	}
	return h.close()
}

func (h *Handle) close() error {
	h.tail.discard()
	if b := h.burst.Load(); b != nil {
		b.discard()
	}
	return h.file.Close()
}

// append stores p, which belongs at the end of the file.
func (h *Handle) append(p []byte, at int64) error {
	b := h.burst.Load()
	if b == nil {
		return h.tail.append(h.file, p, at)
	}
	if b.shouldOpen() && !h.tail.memory.withheld.Load() {
		if err := b.openAt(h.file, at, &h.tail); err != nil {
			return err
		}
	}
	stored, err := b.append(h.file, p)
	if err != nil || stored == len(p) {
		return err
	}
	return h.tail.append(h.file, p[stored:], at+int64(stored))
}

// ReadAt reads the file, including appends that are still buffered.
func (h *Handle) ReadAt(p []byte, at int64) (int, error) {
	b := h.burst.Load()
	if b == nil {
		return h.readOutsidePool(p, at)
	}
	for done := 0; done < len(p); {
		copied, elsewhere := b.read(p[done:], at+int64(done))
		done += copied
		n, err := h.readOutsidePool(p[done:done+elsewhere], at+int64(done))
		done += n
		if n < elsewhere {
			return done, err
		}
	}
	return len(p), nil
}

func (h *Handle) readOutsidePool(p []byte, at int64) (int, error) {
	inFile, copied := h.tail.read(p, at)
	if inFile > 0 {
		if n, err := h.file.ReadAt(p[:inFile], at); n < inFile {
			return n, err
		}
	}
	if inFile+copied < len(p) {
		return inFile + copied, io.EOF
	}
	return len(p), nil
}

// Lend calls use with the first bytes between two positions, as far as they are in the pool. It returns false if the very
// first is not. use must neither block nor keep the pieces, because appends need those buffers.
func (h *Handle) Lend(from, to int64, use func(pieces [][]byte)) bool {
	b := h.burst.Load()
	return b != nil && b.lend(from, to, use)
}

// Conn returns the operating system's file, with everything before position end written to it. If ok is
// false, only ReadAt can read those bytes.
func (h *Handle) Conn(end int64) (file syscall.Conn, ok bool) {
	if b := h.burst.Load(); b != nil && b.lacksBefore(end) {
		return nil, false // writing those bytes now would make the reader wait for the disk
	}
	file, ok = h.file.(syscall.Conn)
	// A failed flush is permanent, so the file's writer will see the error.
	return file, ok && (!h.tail.startsBefore(end) || h.tail.flush(h.file) == nil)
}

// buffers reports whether the handle has memory for appends.
func (h *Handle) buffers() bool {
	b := h.burst.Load()
	return h.tail.limit.Load() != 0 || (b != nil && b.inUse())
}

// flush writes all appends.
func (h *Handle) flush() error {
	if b := h.burst.Load(); b != nil {
		if err := b.write(h.file, 1); err != nil {
			return err
		}
	}
	return h.tail.flush(h.file)
}

// unbuffer is like flush, but the file leaves the pool and is written through the page cache.
func (h *Handle) unbuffer() error {
	if b := h.burst.Load(); b != nil {
		if err := b.close(h.file); err != nil {
			return err
		}
	}
	return h.tail.flush(h.file)
}

// flushSlow implements Cache.FlushSlow for one file.
func (h *Handle) flushSlow() error {
	slow := h.tail.slow
	if b := h.burst.Load(); b != nil && b.inUse() {
		slow = b.slow
	}
	if !slow() {
		return nil
	}
	return h.unbuffer()
}

func (h *Handle) sync() error {
	if err := h.flush(); err != nil {
		return err
	}
	return h.syncWritten()
}

// syncBlocks is like sync, but leaves a partial block at the end in the pool.
func (h *Handle) syncBlocks(b *burstTail) error {
	if err := b.writeBlocks(h.file); err != nil {
		return err
	}
	if err := h.tail.flush(h.file); err != nil {
		return err
	}
	return h.syncWritten()
}

func (h *Handle) syncWritten() error {
	h.syncing.Lock()
	defer h.syncing.Unlock()
	if h.syncErr == nil {
		h.syncErr = h.file.Sync()
	}
	return h.syncErr
}

// releaseExcess frees the space beyond the end of the file. Buffered appends belong there, so it holds back their writes.
func (h *Handle) releaseExcess() error {
	if b := h.burst.Load(); b != nil {
		b.writing.Lock()
		defer b.writing.Unlock()
	}
	h.tail.mu.Lock()
	defer h.tail.mu.Unlock()
	return disk.ReleaseExcess(h.file)
}
