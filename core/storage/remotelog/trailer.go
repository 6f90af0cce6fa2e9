package remotelog

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sort"

	"github.com/quorate/quorate/core/storage/log/producer"
)

// ErrDamaged is wrapped in the error for bytes that are not the ones that were uploaded.
var ErrDamaged = errors.New("the chunk is damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Ref locates the trailer of a chunk in its partition's folder.
type Ref struct {
	Name                    string
	DataBytes, TrailerBytes int64
}

// Entry is a line of the catalog. It describes one chunk, or a page of chunks, of which Ref is the last.
type Entry struct {
	Ref
	Base, End int64 // the offsets [Base, End)
	Bytes     int64 // of the batches
	MaxTime   int64 // the largest timestamp of a record in milliseconds, or -1
	Newest    int64 // the time from which retention counts: MaxTime, or else the time of the upload
}

// Block is a run of whole batches. It is the unit that is downloaded, checked and cached.
type Block struct {
	End      int64 // the offset after its last batch
	At, Size int64 // its bytes in the chunk
	MaxTime  int64
	Records  bool   // a batch has records for consumers
	CRC      uint32 // unlike the CRC of a batch, it also covers offsets and leader epochs
}

// Epoch is a leader epoch and its first known offset.
type Epoch struct {
	Epoch int32
	Start int64
}

// Trailer describes a chunk, and its partition at the chunk's end. It is immutable once it has been written or read.
type Trailer struct {
	Entry
	Folder string
	Birth  int64 // tells the partition from earlier ones that had the same folder
	Start  int64 // the log start at the time of the upload
	Gaps   bool  // offsets may be missing, and batches may be empty

	Blocks []Block
	// Aborted has every aborted transaction that overlaps the chunk, even if its marker comes later, in marker order.
	Aborted   []producer.AbortedTransaction
	Producers []byte // a producer snapshot at End
	Epochs    []Epoch

	// Pages and Chunks are the catalog, in offset order. The chunks of a page are its last one and that one's Chunks.
	Pages, Chunks []Entry
}

// Continue gives t the catalog of its predecessor, without the lines before t.Start. It closes a page once that has
// pageChunks chunks, so that trailers grow by one line per page.
func (t *Trailer) Continue(previous *Trailer, pageChunks int) {
	released := func(e Entry) bool { return e.End <= t.Start }
	t.Pages, t.Chunks = slices.DeleteFunc(slices.Clone(previous.Pages), released), slices.DeleteFunc(previous.page(), released)
	if len(t.Chunks) < pageChunks {
		return
	}
	page := Entry{Ref: previous.Ref, Base: t.Chunks[0].Base, End: previous.End, MaxTime: -1}
	for _, e := range t.Chunks {
		page.Bytes, page.MaxTime, page.Newest = page.Bytes+e.Bytes, max(page.MaxTime, e.MaxTime), max(page.Newest, e.Newest)
	}
	t.Pages, t.Chunks = append(t.Pages, page), nil
}

// page returns a copy of the lines of the page that ends with t.
func (t *Trailer) page() []Entry { return append(slices.Clip(t.Chunks), t.Entry) }

// blockAt returns the index of the first block that ends after offset.
func (t *Trailer) blockAt(offset int64) int {
	return sort.Search(len(t.Blocks), func(i int) bool { return t.Blocks[i].End > offset })
}

// abortedIn returns the aborted transactions that overlap the offsets [from, upTo); never nil.
func (t *Trailer) abortedIn(from, upTo int64) []producer.AbortedTransaction {
	found := []producer.AbortedTransaction{}
	for _, a := range t.Aborted[sort.Search(len(t.Aborted), func(i int) bool { return t.Aborted[i].Last >= from }):] {
		if a.First < upTo {
			found = append(found, a)
		}
		if a.LastStable >= upTo { // transactions aborted later started at or after upTo
			break
		}
	}
	return found
}

// Verify reads the batches of t's chunk, and returns an error for the first block that is damaged.
func (t *Trailer) Verify(chunk io.ReaderAt) error {
	for _, b := range t.Blocks {
		if _, err := b.read(chunk); err != nil {
			return err
		}
	}
	return nil
}

func (b Block) read(chunk io.ReaderAt) ([]byte, error) {
	data, err := readRange(chunk, b.At, b.Size)
	if err == nil {
		err = b.check(data)
	}
	if err != nil {
		return nil, err
	}
	return data, nil
}

func (b Block) check(data []byte) error {
	if crc32.Checksum(data, castagnoli) != b.CRC {
		return fmt.Errorf("%w: the CRC of bytes %d to %d does not match", ErrDamaged, b.At, b.At+b.Size-1)
	}
	return nil
}

func readRange(chunk io.ReaderAt, at, size int64) ([]byte, error) {
	if at < 0 || size < 0 || size > maxReadBytes {
		return nil, fmt.Errorf("%w: %d bytes at position %d are implausible", ErrDamaged, size, at)
	}
	data := make([]byte, size)
	if n, err := chunk.ReadAt(data, at); n < len(data) {
		if errors.Is(err, io.ErrUnexpectedEOF) {
			err = fmt.Errorf("%w: it ends before byte %d", ErrDamaged, at+size)
		}
		return nil, err
	}
	return data, nil
}
