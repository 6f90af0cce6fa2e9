package ring

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

func countingBatch(valueBytes int) []byte {
	value := make([]byte, valueBytes)
	for i := range value {
		value[i] = byte(i % 251)
	}
	b := record.NewBuilder()
	b.Add(0, nil, value)
	return b.Bytes()
}

func inPlaceFrame(valueBytes int) Frame {
	var r Range
	r.Extend(countingBatch(valueBytes))
	return Frame{Type: InPlace, Payload: r.Encode()}
}

func TestRangeKeepsItsPartialBlocks(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	for position := range int64(blockSize + 1) {
		r, all := Range{Position: position}, []byte(nil)
		for range 4 {
			b := countingBatch(rnd.IntN(100 << rnd.IntN(8)))
			r.Extend(b)
			all = append(all, b...)
			head := min(len(all), int((blockSize-position%blockSize)%blockSize))
			tail := (len(all) - head) % blockSize
			got, ok := decodeRange(r.Encode())
			if !ok || got.Bytes != int64(len(all)) || !bytes.Equal(got.Head, all[:head]) || !bytes.Equal(got.Tail, all[len(all)-tail:]) {
				t.Fatalf("%d bytes at %d: valid %t, with partial blocks of %d and %d bytes, want %d and %d", len(all), position, ok, len(got.Head), len(got.Tail), head, tail)
			}
		}
	}
}

func TestDamagedRangeIsInvalid(t *testing.T) {
	payload := inPlaceFrame(blockSize).Payload
	want, _ := payloadCRC(InPlace, payload)
	for i := range payload {
		if _, ok := decodeRange(payload[:i]); ok {
			t.Errorf("the first %d bytes are valid", i)
		}
		damaged := slices.Clone(payload)
		damaged[i] ^= 0x80
		if crc, ok := payloadCRC(InPlace, damaged); ok && crc == want {
			t.Errorf("damage to byte %d is not noticed", i)
		}
	}
}

// An earlier release looks for other versions only at the starts of blocks.
func TestVersionRisesWithTheFirstRange(t *testing.T) {
	r, _ := begin(t, disktest.New(), smallConfig())
	for i, round := range [][]Frame{{frameOf(0, 10)}, {frameOf(1, 10), inPlaceFrame(10)}, {frameOf(2, 10)}} {
		mustCommit(t, r, round...)
		var h [HeaderSize]byte
		must.NoError(t, r.current.read(h[:], r.pos-blockSize))
		if want := min(version+i, inPlaceVersion); int(h[versionAt]) != want {
			t.Errorf("round %d has version %d, want %d", i, h[versionAt], want)
		}
	}
}

func TestReferencedBytesFillAFile(t *testing.T) {
	fsys := disktest.New()
	r, _ := begin(t, fsys, smallConfig())
	frames := []Frame{inPlaceFrame(5 * blockSize), frameOf(1, 10)}
	for _, f := range frames {
		mustCommit(t, r, f)
	}
	want := frames[0].RecordBytes() + blockSize
	if _, size := r.Full(); size != want || r.Used() != want+blockSize {
		t.Errorf("%d bytes are in full files and %d are used, want %d and a block more", size, r.Used(), want)
	}
	must.NoError(t, r.Close())
	_, got := begin(t, fsys, smallConfig())
	wantFrames(t, got, frames)
}
