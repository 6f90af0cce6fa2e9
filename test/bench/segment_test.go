package main

import (
	"bytes"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/core/wal/disk/disktest"
)

func TestSegmentIsOverwrittenInWholePieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := disktest.New()
		f, err := fsys.OpenFile("/segment", os.O_RDWR|os.O_CREATE)
		if err != nil {
			t.Fatal(err)
		}
		s := newSegment(f, 2*segmentPiece)
		go func() { _ = s.run(t.Context()) }() // a failed write leaves the wrong content
		content := make([]byte, 3*segmentPiece+1)
		_, _ = rand.NewChaCha8([32]byte{}).Read(content) // never fails
		for batches := range slices.Chunk(content, 100_000) {
			if err := s.append(t.Context(), batches); err != nil {
				t.Fatal(err)
			}
		}
		synctest.Wait()
		want := slices.Concat(content[2*segmentPiece:3*segmentPiece], content[segmentPiece:2*segmentPiece])
		if got, err := disk.ReadFile(fsys, "/segment"); err != nil || !bytes.Equal(got, want) {
			t.Errorf("the file has %d bytes, %v; want the third piece and the second", len(got), err)
		}
	})
}
