package ring

import (
	"bytes"
	"testing"

	"github.com/quorate/quorate/consensus/sdk/directbuffer"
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
		before := directbuffer.Buffers.Lent()
		var p Part
		for range tt.frames {
			p.Reserve(Frame{Type: Batches, Payload: make([]byte, tt.bytes)}).Fill()
		}
		borrowed := directbuffer.Buffers.Lent() - before
		p.Release()
		if kept := directbuffer.Buffers.Lent() - before; borrowed != tt.want || kept != 0 {
			t.Errorf("%s: borrowed %d buffers and kept %d, want %d and 0", tt.name, borrowed, kept, tt.want)
		}
	}
}

func TestPartUsesTheHeapOnceHugePagesRunOut(t *testing.T) {
	for b := directbuffer.Buffers.Get(); b != nil; b = directbuffer.Buffers.Get() {
		t.Cleanup(func() { directbuffer.Buffers.Put(b) })
	}
	var p Part
	defer p.Release()
	payload := bytes.Repeat([]byte{1}, 4*blockSize-HeaderSize)
	p.Reserve(Frame{Type: Batches, Payload: payload}).Fill()
	if got := bytes.Join(p.blocks(nil), nil); !bytes.HasSuffix(got, payload) {
		t.Errorf("the part's %d bytes do not end with the payload", len(got))
	}
}
