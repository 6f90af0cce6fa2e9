package main

import (
	"bufio"
	"errors"
	"sync"

	"github.com/quorate/quorate/core/log/filecache"
	"github.com/quorate/quorate/core/wal/disk"
)

// segment is the cheapest stand-in for the files of all partitions: one file without indexes, which is
// appended to in large pieces and never synced.
type segment struct {
	mu     sync.Mutex
	buffer *bufio.Writer
}

func newSegment(f disk.File, limit int64) *segment {
	return &segment{buffer: bufio.NewWriterSize(&segmentFile{file: f, limit: limit}, filecache.MaxTail)}
}

func (s *segment) append(batches []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := s.buffer.Write(batches)
	return err
}

// writeBackBytes is how much a segmentFile passes to the disk at a time. Quorate's smaller unit costs more.
const writeBackBytes = 4 * filecache.MaxTail

// segmentFile starts the write-back of what it has written, and empties the file when it reaches limit.
// That lets it reuse its pages, as Quorate does in a burst (ADR 0012).
type segmentFile struct {
	file                     disk.File
	size, writtenBack, limit int64
}

func (f *segmentFile) Write(p []byte) (int, error) {
	n, err := f.file.WriteAt(p, f.size)
	f.size += int64(n)
	switch dirty := f.size - f.writtenBack; {
	case f.size >= f.limit:
		err = errors.Join(err, f.file.Truncate(0))
		f.size, f.writtenBack = 0, 0
	case dirty >= writeBackBytes:
		err = errors.Join(err, f.file.StartWrite(f.writtenBack, dirty))
		f.writtenBack = f.size
	}
	return n, err
}
