package log

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
)

// txnIndex lists the aborted transactions whose markers are in a segment, in marker order. Most
// segments have no entries and no file. It is written under writer.mu and read without a lock.
type txnIndex struct {
	location *location

	file   *filecache.File // nil until first used; readers check n first
	exists bool            // the file may exist; guarded by writer.mu
	n      atomic.Int64    // entries that are in the file and published
	synced atomic.Int64    // lower bound on the durable entries

	doubtBefore atomic.Int64          // entries for earlier markers may be wrong or missing; see txn_verify.go
	excused     atomic.Bool           // damaged batches keep them from being verified, and nothing speaks against them
	verifying   sync.Mutex            // held during a verification, which no append or other read waits for
	oldestOpen  atomic.Pointer[int64] // see reader.oldestOpenAt; nil until that is needed
	recordedEnd atomic.Int64          // the segment's end in its record in txn-checksums, or 0

	sums atomic.Pointer[[]uint32] // of each entry as it was loaded or written, because the file has none
}

// inDoubt reports whether the entries for the markers at or after from have to be verified before they are used.
func (x *txnIndex) inDoubt(from int64) bool {
	return x.doubtBefore.Load() > max(from, x.location.base) && !x.excused.Load()
}

// firstSums returns the checksums of up to n entries.
func (x *txnIndex) firstSums(n int64) []uint32 {
	if sums := x.sums.Load(); sums != nil {
		return (*sums)[:min(n, int64(len(*sums)))]
	}
	return nil
}

// setSums publishes sums, followed by the checksums of encoded entries.
func (x *txnIndex) setSums(sums []uint32, entries []byte) {
	for e := range slices.Chunk(entries, producer.AbortedSize) {
		sums = append(sums, crc32.ChecksumIEEE(e))
	}
	x.sums.Store(&sums)
}

// name returns the file's path.
func (x *txnIndex) name() string { return x.location.Path(logfile.TxnIndexSuffix) }

// ensureFile sets x.file without creating anything on disk.
func (x *txnIndex) ensureFile() {
	if x.file == nil {
		x.file = x.location.dir.files.LazyCreate(x.location.FS(), x.name())
	}
}

func (x *txnIndex) count() int64 { return x.n.Load() }

// append adds an entry after the last one. If created is set, the file may be new and the directory
// needs a sync.
func (x *txnIndex) append(a AbortedTransaction) (created bool, err error) {
	x.ensureFile()
	created, x.exists = !x.exists, true
	e := a.Encode()
	n := x.n.Load()
	if _, err := x.file.WriteAt(e[:], n*producer.AbortedSize); err != nil {
		return created, fmt.Errorf("write transaction index: %w", err)
	}
	x.setSums(x.firstSums(n), e[:])
	x.n.Store(n + 1)
	return created, nil
}

// load opens the existing file. usable is false if its entries do not fit a segment with the offsets
// [base, end).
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
			e := a.Encode()
			x.setSums(x.firstSums(n), e[:])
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
	return usable || n == 0, nil
}

// errTxnEntry marks an entry that is unreadable or wrong.
var errTxnEntry = errors.New("damaged transaction index")

// read fills b with entries from i up to n.
func (x *txnIndex) read(b []byte, i, n int64) ([]byte, error) {
	b = b[:min(int64(len(b)), (n-i)*producer.AbortedSize)]
	if m, err := x.file.ReadAt(b, i*producer.AbortedSize); m < len(b) {
		if err == nil || errors.Is(err, io.EOF) {
			err = io.ErrUnexpectedEOF
		}
		if isDamage(err) {
			err = fmt.Errorf("%w: %w", errTxnEntry, err)
		}
		return nil, fmt.Errorf("read transaction index %s: %w", x.name(), err)
	}
	sums := x.firstSums(n)
	for e := range slices.Chunk(b, producer.AbortedSize) {
		if i < int64(len(sums)) && sums[i] != crc32.ChecksumIEEE(e) {
			return nil, fmt.Errorf("%w: entry %d of %s has changed", errTxnEntry, i, x.name())
		}
		i++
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

// each calls f for the entries whose marker is at or after from, and reports whether f stopped it by
// returning true.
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

// between returns the entries whose markers are among the offsets [from, upTo).
func (x *txnIndex) between(from, upTo int64) (entries []AbortedTransaction, err error) {
	_, err = x.each(from, func(a AbortedTransaction) bool {
		if a.Last < upTo {
			entries = append(entries, a)
		}
		return a.Last >= upTo
	})
	return entries, err
}

// truncated returns an index of the entries whose marker is before offset. It shares the file; the
// caller calls cut once x is no longer published.
func (x *txnIndex) truncated(offset int64) (*txnIndex, error) {
	n, err := x.search(offset)
	if err != nil {
		return nil, err
	}
	c := &txnIndex{location: x.location, file: x.file, exists: x.exists}
	c.setSums(slices.Clip(x.firstSums(n)), nil)
	c.n.Store(n)
	c.synced.Store(min(n, x.synced.Load()))
	c.doubtBefore.Store(min(offset, x.doubtBefore.Load()))
	return c, nil
}

// cut durably truncates the file. Entries restored by a power cut could be mistaken for synced entries.
func (x *txnIndex) cut() error {
	if !x.exists {
		return nil
	}
	if err := x.file.Truncate(x.n.Load() * producer.AbortedSize); err != nil {
		return err
	}
	return x.file.Sync()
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

// adopt takes over the entries of an index whose file was renamed to x's name.
func (x *txnIndex) adopt(from *txnIndex) {
	if from.exists {
		x.ensureFile()
	}
	x.exists = from.exists
	x.sums.Store(from.sums.Load())
	x.doubtBefore.Store(from.doubtBefore.Load())
	x.n.Store(from.count())
	x.synced.Store(from.count())
}

// replace sets the entries atomically and durably. If there are none, it removes the file and the
// caller syncs the directory.
func (x *txnIndex) replace(entries []AbortedTransaction) error {
	if err := x.close(); err != nil {
		return err
	}
	x.file = nil // the name is about to refer to a new file
	x.ensureFile()
	x.exists = len(entries) > 0
	x.setSums(nil, producer.EncodeAborted(entries))
	var err error
	if len(entries) == 0 {
		err = disk.RemoveIfThere(x.location.FS(), x.name())
	} else {
		err = disk.ReplaceFile(x.location.FS(), x.name(), producer.EncodeAborted(entries))
	}
	x.n.Store(int64(len(entries)))
	x.synced.Store(int64(len(entries)))
	return err
}

// rewrite overwrites the file in place. Concurrent readers may see a mix of old and new entries.
func (x *txnIndex) rewrite(entries []AbortedTransaction) error {
	b := producer.EncodeAborted(entries)
	x.ensureFile()
	x.exists = true
	x.setSums(nil, b)
	_, err := x.file.WriteAt(b, 0)
	if err == nil {
		err = x.file.Truncate(int64(len(b)))
	}
	if err == nil {
		err = x.file.Sync()
	}
	x.n.Store(int64(len(entries)))
	x.synced.Store(int64(len(entries)))
	x.recordedEnd.Store(0)
	x.doubtBefore.Store(0) // last, because it lets the entries be used and recorded
	return err
}
