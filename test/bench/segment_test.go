package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/wal/disk"
)

// writeBacks records the positions at which write-back starts.
type writeBacks struct {
	disk.File
	starts []int64
}

func (w *writeBacks) StartWrite(off, _ int64) error {
	w.starts = append(w.starts, off)
	return nil
}

func TestSegmentIsWrittenBackAndEmptied(t *testing.T) {
	f, err := disk.OS{}.OpenFile(filepath.Join(t.TempDir(), "segment"), os.O_RDWR|os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	file := &writeBacks{File: f}
	s := newSegment(file, 3*writeBackBytes)
	for range 4*writeBackBytes/1024 + 1 {
		if err := s.append(make([]byte, 1024)); err != nil {
			t.Fatal(err)
		}
	}
	if size, err := f.Size(); err != nil || size != writeBackBytes {
		t.Errorf("the file has %d bytes, %v; want %d", size, err, writeBackBytes)
	}
	if want := []int64{0, writeBackBytes, 0}; !slices.Equal(file.starts, want) {
		t.Errorf("write-back started at %v, want %v", file.starts, want)
	}
}
