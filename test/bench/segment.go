package main

import (
	"context"
	"slices"
	"sync"

	"github.com/quorate/quorate/core/wal/disk"
)

const (
	segmentPiece  = 1 << 20 // bytes per write, as in Quorate's bursts (ADR 0012)
	segmentPieces = 16
)

// segment is the cheapest stand-in for the files of all partitions: one file without indexes. It grows in
// large pieces in the background and bypasses the page cache. It is synced only as often as the commit log
// is overwritten.
type segment struct {
	file        disk.File
	syncBytes   int64
	full, empty chan []byte

	mu      sync.Mutex
	filling []byte
}

// newSegment takes a file that was opened with disk.Direct.
func newSegment(f disk.File, syncBytes int64) *segment {
	s := &segment{file: f, syncBytes: syncBytes, full: make(chan []byte, segmentPieces), empty: make(chan []byte, segmentPieces)}
	for piece := range slices.Chunk(directBuffer(segmentPieces*segmentPiece), segmentPiece) {
		s.empty <- piece[:0]
	}
	s.filling = <-s.empty
	return s
}

// append waits only if all pieces are full.
func (s *segment) append(ctx context.Context, batches []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.filling)+len(batches) >= segmentPiece {
		select {
		case next := <-s.empty:
			n := segmentPiece - len(s.filling)
			s.full <- appendOut(s.filling, batches[:n])
			s.filling, batches = next, batches[n:]
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	s.filling = appendOut(s.filling, batches)
	return nil
}

func (s *segment) run(ctx context.Context) error {
	for at := int64(0); ; at += segmentPiece {
		select {
		case <-ctx.Done():
			return nil
		case piece := <-s.full:
			if _, err := s.file.WritevAt([][]byte{piece}, at); err != nil {
				return err
			}
			s.empty <- piece[:0]
		}
		if (at+segmentPiece)%s.syncBytes == 0 {
			if err := s.file.Sync(); err != nil {
				return err
			}
		}
	}
}
