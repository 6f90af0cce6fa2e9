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
	h.tail.discard()
	return h.file.Close()
}

// ReadAt reads the file, including appends that are still buffered.
func (h *Handle) ReadAt(p []byte, at int64) (int, error) {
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

// Conn returns the operating system's file, with everything before position end written to it. If ok is
// false, only ReadAt can read those bytes.
func (h *Handle) Conn(end int64) (file syscall.Conn, ok bool) {
	file, ok = h.file.(syscall.Conn)
	// A failed flush is permanent, so the file's writer will see the error.
	return file, ok && (!h.tail.startsBefore(end) || h.flush() == nil)
}

func (h *Handle) flush() error { return h.tail.flush(h.file) }

func (h *Handle) sync() error {
	if err := h.flush(); err != nil {
		return err
	}
	h.syncing.Lock()
	defer h.syncing.Unlock()
	if h.syncErr == nil {
		h.syncErr = h.file.Sync()
	}
	return h.syncErr
}
