package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/core/log/filecache"
)

func TestSegmentIsWrittenInPiecesAndEmptied(t *testing.T) {
	const half = filecache.MaxTail / 2
	path := filepath.Join(t.TempDir(), "segment")
	s, err := newSegment(path, 6*half)
	if err != nil {
		t.Fatal(err)
	}
	defer s.file.Close()
	for i, want := range []int64{0, 0, 2 * half, 2 * half, 4 * half, 0, 2 * half} {
		if err := s.append(make([]byte, half)); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(path); err != nil || info.Size() != want {
			t.Fatalf("after append %d: %v, %v; want %d bytes", i+1, info, err, want)
		}
	}
}
