package log

import (
	"os"
	"slices"
	"sort"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// An EpochMark is the beginning of a leader epoch that has records. The marks of two logs show where their histories part.
type EpochMark struct {
	Epoch int32
	// Start is the epoch's first offset. In a log's first mark it may be a later one.
	Start int64
	First Fingerprint `json:",omitempty"` // of the batch that holds Start
}

// maxEpochMarks bounds the marks of one log, which are sent to other nodes.
const maxEpochMarks = 32

// ReadEpochMarks returns the marks of the last epochs of a log that is not open, oldest first, without changing it. e comes
// from [ReadExtent]. A batch that cannot be read has no fingerprint.
func ReadEpochMarks(fsys disk.FS, dir string, e Extent) ([]EpochMark, error) {
	checkpoint, err := logfile.ReadCheckpoint(fsys, dir)
	if err != nil {
		return nil, err
	}
	epochs, err := logfile.ReadEpochs(fsys, dir)
	if err != nil {
		return nil, err
	}
	headers, err := newHeaderReader(fsys, dir)
	if err != nil {
		return nil, err
	}
	listedUpTo := e.End
	if !e.Clean { // the file may lag behind the records
		listedUpTo = min(e.End, checkpoint.RecoveryPoint)
	}
	epochs = slices.DeleteFunc(epochs, func(s logfile.EpochStart) bool { return s.Start >= listedUpTo })
	var marks []EpochMark
	for _, s := range epochs[max(0, len(epochs)-maxEpochMarks):] {
		first := Sample{Epoch: s.Epoch, Offset: s.Start}
		headers.visit(s.Start, s.Start+1, first.Take)
		marks = append(marks, EpochMark{Epoch: s.Epoch, Start: s.Start, First: first.Fingerprint})
	}
	headers.visit(listedUpTo, e.End, func(b record.Batch) { marks = MarkBatch(marks, b) })
	return marks, nil
}

// MarkBatch returns the marks of a log that ends with b, which may have replaced a tail. It leaves its argument unchanged.
func MarkBatch(marks []EpochMark, b record.Batch) []EpochMark {
	if n := len(marks); n > 0 && marks[n-1].Epoch >= b.LeaderEpoch() {
		return marks
	}
	marks = slices.DeleteFunc(slices.Clone(marks), func(m EpochMark) bool { return m.Start >= b.BaseOffset() })
	marks = append(marks, EpochMark{Epoch: b.LeaderEpoch(), Start: b.BaseOffset(), First: FingerprintOf(b)})
	return marks[max(0, len(marks)-maxEpochMarks):]
}

// headerReader reads the batch headers of a log that is not open.
type headerReader struct {
	fsys  disk.FS
	dir   string
	bases []int64
	// withRecords makes visit pass on whole batches.
	withRecords bool
}

func newHeaderReader(fsys disk.FS, dir string) (headerReader, error) {
	r := headerReader{fsys: fsys, dir: dir}
	names, err := fsys.ReadDir(dir)
	for _, name := range names { // sorted
		if base, ok := logfile.ParseName(name, logfile.LogSuffix); ok {
			r.bases = append(r.bases, base)
		}
	}
	return r, err
}

// visit passes on the headers of the batches that hold the offsets from from up to end. It skips the rest of a segment
// that cannot be read; opening the log reports that.
func (r headerReader) visit(from, end int64, take func(record.Batch)) {
	for i, base := range r.bases {
		endsEarlier := i+1 < len(r.bases) && r.bases[i+1] <= from
		if endsEarlier || max(base, from) >= end {
			continue
		}
		_ = withSegment(r.fsys, r.dir, base, func(f disk.File, size int64) error {
			s := logfile.BorrowScanner(f, 0, size, logfile.DefaultMaxBatch)
			defer s.Release()
			s.Pos = r.positionBefore(s, base, from)
			for {
				b, at, err := s.Next()
				if err != nil || b == nil || b.BaseOffset() >= end {
					return err
				}
				if b.LastOffset() < from {
					continue
				}
				if r.withRecords {
					if b, err = s.Bytes(at, b.Size()); err != nil {
						return err
					}
				}
				take(b)
			}
		})
	}
}

// positionBefore returns the position of a batch that begins no later than offset. The index may be stale, so the segment
// must confirm its entry.
func (r headerReader) positionBefore(s *logfile.Scanner, base, offset int64) int64 {
	f, err := r.fsys.OpenFile(logfile.Name(r.dir, base, logfile.IndexSuffix), os.O_RDONLY)
	if err != nil {
		return 0
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return 0
	}
	entry := func(i int) logfile.IndexEntry {
		var b [logfile.OffsetEntrySize]byte
		if _, err := f.ReadAt(b[:], int64(i*len(b))); err != nil {
			return logfile.IndexEntry{}
		}
		return logfile.DecodeIndexEntry(b[:], len(b))
	}
	after := sort.Search(int(size/logfile.OffsetEntrySize), func(i int) bool { return base+int64(entry(i).Relative) > offset })
	if after == 0 {
		return 0
	}
	e := entry(after - 1)
	indexed := base + int64(e.Relative)
	if b := s.Peek(int64(e.Position)); b == nil || indexed > offset || indexed < b.BaseOffset() || indexed > b.LastOffset() {
		return 0
	}
	return int64(e.Position)
}
