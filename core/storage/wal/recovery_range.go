package wal

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/wal/ring"
)

// syncedEnds holds the position up to which InPlace frames prove each segment synced, by log and base offset. A range's
// last block counts only if it is whole.
type syncedEnds map[ring.Owner]map[int64]int64

func (s syncedEnds) note(f ring.Frame) {
	if s[f.Owner] == nil {
		s[f.Owner] = map[int64]int64{}
	}
	s[f.Owner][f.Base] = (int64(f.Position) + f.RecordBytes()) &^ (disk.BlockSize - 1)
}

// restoreRange writes what a frame has of its range. Afterwards each batch is either as it was acknowledged or fails
// its CRC, which the log's own recovery reports as damage. The bytes before position from need no replay.
func restoreRange(file disk.File, r ring.Range, from int64) error {
	if err := writeFrom(file, r.Head, r.Position, from); err != nil {
		return err
	}
	if err := writeFrom(file, r.Tail, r.Position+r.Bytes-int64(len(r.Tail)), from); err != nil {
		return err
	}
	return restorePrefixes(file, r, from)
}

// restorePrefixes corrects the fields that no CRC covers. It writes only where the file is damaged, because the
// commit log could not restore a block that this write tears.
func restorePrefixes(file disk.File, r ring.Range, from int64) error {
	ahead := bufio.NewReader(nil) // saves a read for each of many small batches
	for at, want := range r.Prefixes() {
		if ahead.Buffered() == 0 {
			ahead.Reset(io.NewSectionReader(file, at, r.Position+r.Bytes-at))
		}
		got, err := ahead.Peek(len(want))
		switch {
		case errors.Is(err, io.EOF) || disk.IsUnreadable(err): // the log's recovery finds this damage too
		case err != nil:
			return err
		case !bytes.Equal(got, want):
			if err := writeFrom(file, want, at, from); err != nil {
				return err
			}
		}
		_, _ = ahead.Discard(min(want.Size(), ahead.Buffered())) // buffered bytes need no read
	}
	return nil
}
