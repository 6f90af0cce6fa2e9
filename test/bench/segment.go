package main

import (
	"bufio"
	"errors"
	"os"
	"sync"

	"github.com/quorate/quorate/core/log/filecache"
)

// segment is the cheapest stand-in for the files of all partitions: one file that is appended to in large
// pieces, is never synced, and is emptied when it is full.
type segment struct {
	file  *os.File
	limit int

	mu     sync.Mutex
	buffer *bufio.Writer
	size   int
}

func newSegment(path string, limit int) (*segment, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	return &segment{file: f, limit: limit, buffer: bufio.NewWriterSize(f, filecache.MaxTail)}, nil
}

func (s *segment) append(batches []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	n, err := s.buffer.Write(batches)
	if s.size += n; s.size < s.limit {
		return err
	}
	s.size = 0
	return errors.Join(err, s.file.Truncate(0))
}
