package log

import (
	"encoding/binary"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// bufferEntries is how many entries an index keeps in memory before they go to the
// file, in one write.
const bufferEntries = 512

// index is a sparse index of a segment: sorted fixed-size entries, the older ones in the file and the
// newer ones in memory. It is written under writer.mu and read without a lock.
type index struct {
	file   *filecache.File // created by the first write
	width  int
	buffer atomic.Pointer[indexBuffer]
	// synced is a lower bound on the number of durable entries.
	synced atomic.Int64
}

// indexBuffer is the in-memory end of an index. Its memory never moves. The first n entries are
// immutable, and the rest belongs to the writer.
type indexBuffer struct {
	flushed int // entries in the file, before those in buf
	buf     []byte
	n       atomic.Int32
	sums    indexSums
}

// smallBuffers are shared by the indexes of small idle segments. An empty one never changes.
var smallBuffers = [...]indexBuffer{{flushed: 0}, {flushed: 1}}

// emptyBuffer returns the buffer of an index whose entries are all in its file.
func emptyBuffer(flushed int) *indexBuffer {
	if flushed < len(smallBuffers) {
		return &smallBuffers[flushed]
	}
	return &indexBuffer{flushed: flushed}
}

func newIndex(file *filecache.File, width, flushed int) *index {
	x := &index{}
	x.init(file, width, flushed)
	return x
}

func (x *index) init(file *filecache.File, width, flushed int) {
	x.file, x.width = file, width
	x.buffer.Store(emptyBuffer(flushed))
}

func (x *index) count() int {
	t := x.buffer.Load()
	return t.flushed + int(t.n.Load())
}

// full reports whether the next append flushes the buffer.
func (x *index) full() bool { return x.buffer.Load().n.Load() >= bufferEntries }

// append adds an entry, which must not be smaller than the last.
func (x *index) append(entry []byte) error {
	t := x.buffer.Load()
	n := int(t.n.Load())
	if (n+1)*x.width > len(t.buf) {
		if x.full() {
			if err := x.flush(); err != nil {
				return err
			}
			n = 0
		}
		t = x.grow(n)
	}
	copy(t.buf[n*x.width:], entry)
	t.n.Store(int32(n + 1))
	return nil
}

// grow publishes a buffer with room for more than its n entries.
func (x *index) grow(n int) *indexBuffer {
	old := x.buffer.Load()
	t := &indexBuffer{flushed: old.flushed, sums: old.sums, buf: make([]byte, min(max(8, 2*n), bufferEntries)*x.width)}
	copy(t.buf, old.buf[:n*x.width])
	t.n.Store(int32(n))
	x.buffer.Store(t)
	return t
}

// flush writes the buffer to the file.
func (x *index) flush() error {
	t := x.buffer.Load()
	n := int(t.n.Load())
	if n == 0 {
		return nil
	}
	if _, err := x.file.WriteAt(t.buf[:n*x.width], int64(t.flushed*x.width)); err != nil {
		return fmt.Errorf("write index: %w", err)
	}
	x.buffer.Store(&indexBuffer{flushed: t.flushed + n, sums: t.sums.with(t.flushed, t.buf[:n*x.width], x.width)})
	return nil
}

// create creates the file if it is missing. It needs no sync, because an empty index and a missing one
// are equivalent.
func (x *index) create() error {
	_, err := x.file.Size()
	if isNotExist(err) {
		return x.file.Create()
	}
	return err
}

// sync makes the flushed entries durable, creating the file if necessary.
func (x *index) sync() error { return x.file.Sync() }

// syncDirty syncs the file if this process has changed it since the last sync.
func (x *index) syncDirty() error {
	if !x.file.Dirty() {
		return nil
	}
	return x.sync()
}

// size returns the file's size in bytes, or 0 if it is missing.
func (x *index) size() (int64, error) {
	size, err := x.file.Size()
	if isNotExist(err) {
		return 0, nil
	}
	return size, err
}

// syncFlushed makes the entries in the file durable, if there are new ones.
func (x *index) syncFlushed() error {
	n := int64(x.buffer.Load().flushed)
	if n <= x.synced.Load() {
		return nil
	}
	if err := x.sync(); err != nil {
		return err
	}
	x.synced.Store(n)
	return nil
}

// rewrite discards all entries and empties the file.
func (x *index) rewrite() error {
	x.buffer.Store(emptyBuffer(0))
	x.synced.Store(0)
	return x.file.Truncate(0)
}

// truncated returns an index of the first n entries that shares only the file with x. The caller calls
// cut once x is no longer published.
func (x *index) truncated(n int) *index {
	t := x.buffer.Load()
	c := newIndex(x.file, x.width, min(n, t.flushed))
	c.synced.Store(min(int64(n), x.synced.Load()))
	buffer := &indexBuffer{flushed: min(n, t.flushed), sums: t.sums.prefix(n)}
	if rest := n - t.flushed; rest > 0 {
		buffer.buf = make([]byte, max(8, rest)*x.width)
		copy(buffer.buf, t.buf[:rest*x.width])
		buffer.n.Store(int32(rest))
	}
	c.buffer.Store(buffer)
	return c
}

// cut shortens the file to the entries that were flushed.
func (x *index) cut() error {
	return x.file.Truncate(int64(x.buffer.Load().flushed * x.width))
}

func (x *index) close() error { return x.file.Close() }

// lastEntry returns the last entry; ok is false if there is none.
func (x *index) lastEntry() (e logfile.IndexEntry, ok bool, err error) {
	t := x.buffer.Load()
	n := t.flushed + int(t.n.Load())
	if n == 0 {
		return e, false, nil
	}
	e, err = x.entry(t, n-1)
	return e, err == nil, err
}

// appendOffset adds an entry to an offset index.
func (x *index) appendOffset(relative, position int64) error {
	if relative < 0 || relative > math.MaxInt32 || position < 0 || position > math.MaxInt32 {
		return fmt.Errorf("offset %d or position %d does not fit into an index", relative, position)
	}
	var e [logfile.OffsetEntrySize]byte
	binary.BigEndian.PutUint32(e[:], uint32(relative))
	binary.BigEndian.PutUint32(e[4:], uint32(position))
	return x.append(e[:])
}

// appendTime adds an entry to a time index.
func (x *index) appendTime(timestamp, relative int64) error {
	if relative < 0 || relative > math.MaxInt32 {
		return fmt.Errorf("offset %d does not fit into an index", relative)
	}
	var e [logfile.TimeEntrySize]byte
	binary.BigEndian.PutUint64(e[:], uint64(timestamp))
	binary.BigEndian.PutUint32(e[8:], uint32(relative))
	return x.append(e[:])
}

func (x *index) decode(b []byte) logfile.IndexEntry { return logfile.DecodeIndexEntry(b, x.width) }
