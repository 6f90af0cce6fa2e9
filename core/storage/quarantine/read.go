package quarantine

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
)

// ErrUnreadable is returned for an entry without segments, and for a cursor that Read has not returned.
var ErrUnreadable = errors.New("cannot read records")

// Read returns about a megabyte of an entry's intact batches. e comes from Find or List.
func (s *Store) Read(e adminrpc.Aside, at adminrpc.Cursor) (page adminrpc.Page, err error) {
	dir := s.path(e.Name)
	bases, err := s.segments(dir)
	if err != nil {
		return page, fmt.Errorf("read %s: %w", e.Name, err)
	}
	if e.Kind == adminrpc.BackendLog || len(bases) == 0 {
		return page, fmt.Errorf("%w: %s holds no segments of a partition", ErrUnreadable, e.Name)
	}
	i, _ := slices.BinarySearch(bases, at.Segment)
	if i == len(bases) || at.Position < 0 {
		return page, fmt.Errorf("%w: %s has no position %d in segment %d", ErrUnreadable, e.Name, at.Position, at.Segment)
	}
	if e.Offsets != nil {
		page.Start = e.Offsets.Start
	} else if c, err := logfile.ReadCheckpoint(s.fs, dir); err == nil { // without one, every record counts
		page.Start = c.Start
	}
	next, more, err := s.readSegment(&page, logfile.Name(dir, bases[i], logfile.LogSuffix), at.Position)
	switch {
	case err != nil:
		return adminrpc.Page{}, fmt.Errorf("read %s: %w", e.Name, err)
	case more:
		page.Next = &adminrpc.Cursor{Name: e.Name, Segment: bases[i], Position: next}
	case i+1 < len(bases):
		page.Next = &adminrpc.Cursor{Name: e.Name, Segment: bases[i+1]}
	}
	return page, nil
}

func (s *Store) readSegment(page *adminrpc.Page, path string, from int64) (next int64, more bool, err error) {
	f, err := s.fs.OpenFile(path, os.O_RDONLY)
	if err != nil {
		return 0, false, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return 0, false, err
	}
	sc := &logfile.Scanner{File: disk.Forgiving(f), Pos: from, Limit: size, MaxBatch: logfile.DefaultMaxBatch, Verify: true}
	for sc.Pos < size && sc.Pos-from < chunk {
		b, err := intactBatch(sc)
		if err != nil {
			return 0, false, err
		}
		page.Batches = append(page.Batches, b...)
		if b == nil {
			sc.Pos++ // the length may be what is damaged, so the next batch can start anywhere
			page.Skipped++
		}
	}
	return sc.Pos, sc.Pos < size, nil
}

// intactBatch returns the batch at the scanner's position, or nil if there is none. It looks at the header first,
// because random bytes often claim a length that would take long to check.
func intactBatch(sc *logfile.Scanner) (record.Batch, error) {
	if sc.Limit-sc.Pos < record.HeaderSize {
		return nil, nil
	}
	head, err := sc.Bytes(sc.Pos, record.HeaderSize)
	if err != nil {
		return nil, err
	}
	if h := record.Batch(head); h.Magic() != 2 || h.Count() < 0 || h.Count()-1 > h.LastOffsetDelta() {
		return nil, nil
	}
	b, _, err := sc.Next()
	if _, damaged := errors.AsType[*logfile.Damage](err); damaged {
		return nil, nil
	}
	return b, err
}
