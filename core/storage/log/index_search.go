package log

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sort"
	"sync"

	"github.com/quorate/quorate/core/storage/log/logfile"
)

// pageEntries is the size of the range at which a search stops bisecting the file and reads the rest
// at once.
const pageEntries = 512

var pages = sync.Pool{New: func() any { return new([pageEntries * logfile.TimeEntrySize]byte) }}

// read reads n entries into b, starting at entry i of the file.
func (x *index) read(b []byte, i, n int) ([]byte, error) {
	b = b[:n*x.width]
	if m, err := x.file.ReadAt(b, int64(i*x.width)); m < len(b) {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return nil, fmt.Errorf("read index %s: %w", x.file.Name(), err)
	}
	return b, nil
}

// entry returns entry i, using the buffer t.
func (x *index) entry(t *indexBuffer, i int) (logfile.IndexEntry, error) {
	if i >= t.flushed {
		return x.decode(t.buf[(i-t.flushed)*x.width:]), nil
	}
	page := pages.Get().(*[pageEntries * logfile.TimeEntrySize]byte) //nolint:errcheck // the pool holds nothing else
	defer pages.Put(page)
	b, err := x.read(page[:], i, 1)
	if err != nil {
		return logfile.IndexEntry{}, err
	}
	return x.decode(b), nil
}

// confirms reports whether entry i is known to have been appended as e: it is still in memory, or its page has the
// checksum that it was written with.
func (x *index) confirms(i int, e logfile.IndexEntry) (bool, error) {
	t := x.buffer.Load()
	if inTail := i - t.flushed; inTail >= 0 {
		return inTail < int(t.n.Load()) && x.decode(t.buf[inTail*x.width:]) == e, nil
	}
	if i >= t.sums.entries {
		return false, nil
	}
	first, n, sum := t.sums.pageOf(i)
	page := pages.Get().(*[pageEntries * logfile.TimeEntrySize]byte) //nolint:errcheck // the pool holds nothing else
	defer pages.Put(page)
	b, err := x.read(page[:], first, n)
	if err != nil {
		return false, err
	}
	return crc32.ChecksumIEEE(b) == sum && x.decode(b[(i-first)*x.width:]) == e, nil
}

// search finds the first entry for which after is true. It returns the number of
// entries before that one and the last of them, or the zero entry if there are none.
func (x *index) search(after func(logfile.IndexEntry) bool) (n int, before logfile.IndexEntry, err error) {
	t := x.buffer.Load()
	if inTail := int(t.n.Load()); inTail > 0 && (t.flushed == 0 || !after(x.decode(t.buf))) {
		n, before = x.searchBytes(t.buf[:inTail*x.width], after)
		return t.flushed + n, before, nil
	}
	page := pages.Get().(*[pageEntries * logfile.TimeEntrySize]byte) //nolint:errcheck // the pool holds nothing else
	defer pages.Put(page)
	lo, hi := 0, t.flushed // the answer is between them
	for hi-lo > pageEntries {
		mid := (lo + hi) / 2
		b, err := x.read(page[:], mid, 1)
		if err != nil {
			return 0, before, err
		}
		if after(x.decode(b)) {
			hi = mid
		} else {
			lo = mid
		}
	}
	if hi == lo {
		return lo, before, nil
	}
	b, err := x.read(page[:], lo, hi-lo)
	if err != nil {
		return 0, before, err
	}
	n, before = x.searchBytes(b, after)
	return lo + n, before, nil
}

// searchBytes is like search, for entries in memory.
func (x *index) searchBytes(b []byte, after func(logfile.IndexEntry) bool) (n int, before logfile.IndexEntry) {
	n = sort.Search(len(b)/x.width, func(i int) bool { return after(x.decode(b[i*x.width:])) })
	if n > 0 {
		before = x.decode(b[(n-1)*x.width:])
	}
	return n, before
}

// last returns the entry preceding the first one for which after is true. If there is
// none, it returns the zero entry, which is the segment's beginning.
func (x *index) last(after func(logfile.IndexEntry) bool) (logfile.IndexEntry, error) {
	_, e, err := x.search(after)
	return e, err
}
