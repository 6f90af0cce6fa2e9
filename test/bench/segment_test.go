package main

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/core/wal/disk"
)

func TestSegmentGrowsInWholePiecesAndIsSynced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		name := filepath.Join(t.TempDir(), segmentFile)
		f, err := disk.OS{}.OpenFile(name, os.O_RDWR|os.O_CREATE)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		file := &syncWatcher{File: f, name: name}
		file.durable.Store(new(""))
		s := newSegment(file, 2*segmentPiece)
		go func() { _ = s.run(t.Context()) }() // a failed write leaves the wrong content
		content := make([]byte, 3*segmentPiece+1)
		_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
		for batches := range slices.Chunk(content, 100_000) {
			if err := s.append(t.Context(), batches); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		if got, err := os.ReadFile(name); err != nil || !bytes.Equal(got, content[:3*segmentPiece]) {
			t.Errorf("the file has %d bytes, %v; want the first three pieces", len(got), err)
		}
		if got := len(*file.durable.Load()); got != 2*segmentPiece {
			t.Errorf("%d bytes were synced, want two pieces", got)
		}
	})
}
