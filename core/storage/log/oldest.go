package log

import (
	"errors"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// ReadOldestTime returns the time in milliseconds from which retention ages the oldest segment of a log that is not
// open, or record.NoTimestamp. After a crash, it may be a little too early. start is [Extent.Start].
func ReadOldestTime(fsys disk.FS, dir string, start int64) (int64, error) {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return 0, err
	}
	first := int64(-1)
	for _, name := range names { // sorted
		if base, ok := logfile.ParseName(name, logfile.LogSuffix); ok && (first < 0 || base <= start) {
			first = base
		}
	}
	if first < 0 {
		return record.NoTimestamp, nil
	}
	// An index that cannot be read is only a missing shortcut.
	index, _ := disk.ReadFile(fsys, logfile.Name(dir, first, logfile.TimeIndexSuffix))
	if n := len(index) / logfile.TimeEntrySize; n > 0 {
		if last := logfile.DecodeIndexEntry(index[(n-1)*logfile.TimeEntrySize:], logfile.TimeEntrySize); last.Timestamp > 0 {
			return last.Timestamp, nil
		}
	}
	newest := record.NoTimestamp
	err = withSegment(fsys, dir, first, func(f disk.File, size int64) error {
		s := logfile.BorrowVerifier(f, 0, size, logfile.DefaultMaxBatch)
		defer s.Release()
		for {
			b, _, err := s.Next()
			if _, torn := errors.AsType[*logfile.Damage](err); torn {
				return nil
			}
			if err != nil || b == nil {
				return err
			}
			newest = max(newest, b.MaxTimestamp())
		}
	})
	return newest, err
}
