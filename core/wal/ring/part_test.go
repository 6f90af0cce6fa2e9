package ring

import (
	"testing"

	"github.com/quorate/quorate/core/wal/hugepage"
)

func TestPartBorrowsHugePagesUntilItIsReleased(t *testing.T) {
	for _, tt := range []struct {
		name                string
		frames, bytes, want int
	}{
		{"a trickle", 10, 100, 0},
		{"a flood of small frames", 4000, 100, 2},
		{"batches", 20, 16 << 10, 2},
		{"a frame larger than a buffer", 1, chunkSize, 0},
	} {
		before := hugepage.Buffers.Lent()
		var p Part
		for range tt.frames {
			p.Reserve(Frame{Type: Batches, Payload: make([]byte, tt.bytes)}).Fill()
		}
		borrowed := hugepage.Buffers.Lent() - before
		p.Release()
		if kept := hugepage.Buffers.Lent() - before; borrowed != tt.want || kept != 0 {
			t.Errorf("%s: borrowed %d buffers and kept %d, want %d and 0", tt.name, borrowed, kept, tt.want)
		}
	}
}
