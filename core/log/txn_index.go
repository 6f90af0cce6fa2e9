package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/quorate/quorate/core/log/filecache"
	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/core/log/producer"
	"github.com/quorate/quorate/core/wal/disk"
)

// txnIndex is the transaction index of a segment: the aborted transactions whose
// markers are in it, in the order of the markers. Most segments have none, and then
// no file. One writer (the log's mutex); readers lock nothing.
type txnIndex struct {
	fsys    disk.FS
	files   *filecache.Cache
	segment string // name of the .log file

	file   *filecache.File // nil while nobody wrote or loaded anything; readers look at n first
	exists bool            // it may be there; the writer's
	n      atomic.Int64    // entries that are in the file and published
	synced atomic.Int64    // how many of them are on stable storage, at least

	loaded  atomic.Int64 // how many of them were there when the log was opened
	checked rangeSet     // which of those were compared with the log since
}

// newTxnIndex returns the index of a segment, by the name of its .log file: without entries.
func newTxnIndex(fsys disk.FS, files *filecache.Cache, segment string) *txnIndex {
	return &txnIndex{fsys: fsys, files: files, segment: segment}
}

// name is that of the file. What may follow .log in the segment's (.cleaned) follows here too.
func (x *txnIndex) name() string {
	i := strings.LastIndex(x.segment, logfile.LogSuffix)
	return x.segment[:i] + logfile.TxnIndexSuffix + x.segment[i+len(logfile.LogSuffix):]
}

// use makes sure that there is a file to work with, which need not be on disk.
func (x *txnIndex) ensureFile() {
	if x.file == nil {
		x.file = x.files.LazyCreate(x.fsys, x.name())
	}
}

// count is how many entries there are.
func (x *txnIndex) count() int64 { return x.n.Load() }

// append adds an entry, whose marker is behind that of the last. created says that the
// file may be new, so that the directory has to be synced.
func (x *txnIndex) append(a AbortedTransaction) (created bool, err error) {
	x.ensureFile()
	created, x.exists = !x.exists, true
	e := a.Encode()
	n := x.n.Load()
	if _, err := x.file.WriteAt(e[:], n*producer.AbortedSize); err != nil {
		return created, fmt.Errorf("write transaction index: %w", err)
	}
	x.n.Store(n + 1)
	return created, nil
}

// load takes the entries that are in the file, which is there. usable is false if they
// cannot belong to a segment with the offsets from base to before end.
func (x *txnIndex) load(base, end int64) (usable bool, err error) {
	x.ensureFile()
	x.exists = true
	size, err := x.file.Size()
	if err != nil {
		return false, err
	}
	n := size / producer.AbortedSize
	x.n.Store(n)
	if size%producer.AbortedSize != 0 {
		return false, nil
	}
	last := base - 1
	_, err = x.each(math.MinInt64, func(a AbortedTransaction) bool {
		if usable = a.Follows(last) && a.Last < end; usable {
			last = a.Last
		}
		return !usable
	})
	switch {
	case errors.Is(err, errTxnEntry):
		return false, nil
	case err != nil:
		return false, err
	}
	x.synced.Store(n)
	x.loaded.Store(n)
	return usable || n == 0, nil
}

// errTxnEntry says that an entry cannot be read.
var errTxnEntry = errors.New("damaged transaction index")

// read reads the entries from the i-th on that fit into b.
func (x *txnIndex) read(b []byte, i, n int64) ([]byte, error) {
	b = b[:min(int64(len(b)), (n-i)*producer.AbortedSize)]
	if m, err := x.file.ReadAt(b, i*producer.AbortedSize); m < len(b) {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		return nil, fmt.Errorf("read transaction index %s: %w", x.name(), err)
	}
	return b, nil
}

// search returns how many entries have their marker before offset.
func (x *txnIndex) search(offset int64) (int64, error) {
	var e [producer.AbortedSize]byte
	lo, hi := int64(0), x.n.Load()
	for lo < hi {
		mid := (lo + hi) / 2
		b, err := x.read(e[:], mid, mid+1)
		if err != nil {
			return 0, err
		}
		if int64(binary.BigEndian.Uint64(b[18:])) < offset {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo, nil
}

// each calls f for the entries whose marker is at from or behind it, until f returns
// true; that is then what each returns.
func (x *txnIndex) each(from int64, f func(AbortedTransaction) (done bool)) (done bool, err error) {
	n := x.n.Load()
	if n == 0 {
		return false, nil
	}
	i, err := x.search(from)
	if err != nil {
		return false, err
	}
	var page [32 * producer.AbortedSize]byte
	for i < n {
		b, err := x.read(page[:], i, n)
		if err != nil {
			return false, err
		}
		for e := range slices.Chunk(b, producer.AbortedSize) {
			a, err := producer.DecodeAborted(e)
			if err != nil {
				return false, fmt.Errorf("%w: %s: %w", errTxnEntry, x.name(), err)
			}
			if f(a) {
				return true, nil
			}
		}
		i += int64(len(b) / producer.AbortedSize)
	}
	return false, nil
}

// truncated returns an index without the entries whose marker is at offset or behind
// it. The file is shared; the caller shortens it with cut once nobody new can find x.
func (x *txnIndex) truncated(offset int64) (*txnIndex, error) {
	n, err := x.search(offset)
	if err != nil {
		return nil, err
	}
	c := &txnIndex{fsys: x.fsys, files: x.files, segment: x.segment, file: x.file, exists: x.exists}
	c.n.Store(n)
	c.synced.Store(min(n, x.synced.Load()))
	c.loaded.Store(min(n, x.loaded.Load()))
	return c, nil
}

// cut shortens the file to the entries that there are, durably: what would come back
// after a crash might be taken for entries that were synced.
func (x *txnIndex) cut() error {
	if !x.exists {
		return nil
	}
	return errors.Join(x.file.Truncate(x.n.Load()*producer.AbortedSize), x.file.Sync())
}

// sync makes the entries durable, if there are new ones.
func (x *txnIndex) sync() error {
	n := x.n.Load()
	if n <= x.synced.Load() {
		return nil
	}
	if err := x.file.Sync(); err != nil {
		return err
	}
	x.synced.Store(n)
	return nil
}

func (x *txnIndex) close() error {
	if x.file == nil {
		return nil
	}
	return x.file.Close()
}

// take makes the entries of another index, whose file gets this one's name, those of x.
func (x *txnIndex) adopt(from *txnIndex) {
	if from.exists {
		x.ensureFile()
	}
	x.exists = from.exists
	x.n.Store(from.count())
	x.synced.Store(from.count())
}

// replace makes the entries those of the index, in one step and durably. Without
// entries the file goes; the caller syncs the directory.
func (x *txnIndex) replace(entries []AbortedTransaction) error {
	if err := x.close(); err != nil {
		return err
	}
	x.file = nil // what follows makes another file of this name
	x.ensureFile()
	x.exists = len(entries) > 0
	var err error
	if len(entries) == 0 {
		err = disk.RemoveIfThere(x.fsys, x.name())
	} else {
		err = disk.ReplaceFile(x.fsys, x.name(), producer.EncodeAborted(entries))
	}
	x.n.Store(int64(len(entries)))
	x.synced.Store(int64(len(entries)))
	x.loaded.Store(int64(len(entries))) // some may be those that were there
	return err
}

// rewrite makes the entries those of the index, in its file. Readers may see some of both.
func (x *txnIndex) rewrite(entries []AbortedTransaction) error {
	b := producer.EncodeAborted(entries)
	_, err := x.file.WriteAt(b, 0)
	err = errors.Join(err, x.file.Truncate(int64(len(b))), x.file.Sync())
	x.n.Store(int64(len(entries)))
	x.synced.Store(int64(len(entries)))
	x.loaded.Store(0)
	return err
}
