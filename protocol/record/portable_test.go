package record

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"

	"github.com/quorate/quorate/protocol"
)

// lz4FrameOf returns a frame with one compressed block, and a block size of 64 KiB.
func lz4FrameOf(block []byte) []byte {
	frame := binary.LittleEndian.AppendUint32([]byte{0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82}, uint32(len(block)))
	return slices.Concat(frame, block, make([]byte, 4))
}

func appendLZ4Length(b []byte, n int) []byte {
	if n < 15 {
		return b
	}
	return append(append(b, bytes.Repeat([]byte{255}, (n-15)/255)...), byte((n-15)%255))
}

// lz4Ending compresses a payload that ends in zeros with one match, after which come so many literals.
func lz4Ending(payload []byte, match, literals int) []byte {
	head := payload[:len(payload)-match-literals]
	b := appendLZ4Length([]byte{byte(min(len(head), 15)<<4 | min(match-lz4MinMatch, 15))}, len(head))
	b = appendLZ4Length(append(append(b, head...), 1, 0), match-lz4MinMatch)
	if literals > 0 {
		b = append(append(b, byte(literals<<4)), payload[len(payload)-literals:]...)
	}
	return lz4FrameOf(b)
}

// Such batches may be stored already, so they stay readable.
func TestOnlyPortableBatchesAreAccepted(t *testing.T) {
	zeros := payloadOf(rawRecord{value: string(make([]byte, 400))})
	with := func(b []byte, at int, value byte) []byte {
		b = bytes.Clone(b)
		b[at] = value
		return b
	}
	padded := func(at, width int) []byte { // a field of a record with the key k, the value v and a header h
		fields := [][]byte{{0}, {0}, {0}, {2}, {'k'}, {2}, {'v'}, {2}, {2}, {'h'}, {2}, {'w'}}
		pad := func(v byte) []byte {
			return slices.Concat([]byte{v | 0x80}, bytes.Repeat([]byte{0x80}, width-2), []byte{0})
		}
		if at < 0 {
			return slices.Concat(pad(byte(2*len(fields))), slices.Concat(fields...))
		}
		fields[at] = pad(fields[at][0])
		return slices.Concat([]byte{byte(2 * (len(fields) + width - 1))}, slices.Concat(fields...))
	}
	longOffset := rawRecord{value: strings.Repeat("v", 40)}.bytes()
	longOffset = slices.Concat([]byte{longOffset[0] + 10, 0, 0, 0x80, 0x80, 0x80, 0x80, 0x80}, longOffset[3:])
	short := payloadOf(rawRecord{value: string(make([]byte, 20))})
	n, head := byte(len(short)), len(short)-8 // a literal, a copy of four bytes, and another with the offset 0
	repeats := slices.Concat([]byte{n, byte(head-1) << 2}, short[:head], []byte{1, 1, 1, 0})
	for name, tt := range map[string]struct {
		codec    Codec
		frame    []byte
		portable bool
	}{
		"lz4 that ends in a match":                  {LZ4, lz4Ending(zeros, 300, 0), false},
		"lz4 that ends in one literal":              {LZ4, lz4Ending(zeros, 300, 1), false},
		"lz4 that ends in four literals":            {LZ4, lz4Ending(zeros, 8, 4), false},
		"lz4 that ends in five literals":            {LZ4, lz4Ending(zeros, 300, 5), true},
		"lz4 with a late match in a short block":    {LZ4, lz4Ending(zeros, 4, 5), true},
		"gzip in two members":                       {Gzip, slices.Concat(compress(t, Gzip, zeros[:9]), compress(t, Gzip, zeros[9:])), false},
		"snappy with a repeated offset":             {Snappy, repeats, false},
		"snappy in two frames":                      {Snappy, slices.Concat(compressSnappy(nil, zeros[:9]), compressSnappy(nil, zeros[9:])), false},
		"snappy in framing of version 0":            {Snappy, with(compressSnappy(nil, zeros), 11, 0), false},
		"snappy in framing of a negative version":   {Snappy, with(compressSnappy(nil, zeros), 8, 0x80), false},
		"zstd with a block larger than its content": {Zstd, slices.Concat([]byte{0x28, 0xb5, 0x2f, 0xfd, 0x20, n, (n+2)<<3 | 5, 0, 0, n << 3}, short, []byte{0}), false},
		"a length of five bytes":                    {None, padded(-1, 5), true},
		"a length of six bytes":                     {None, padded(-1, 6), false},
		"a timestamp of ten bytes":                  {None, padded(1, 10), true},
		"an offset of six bytes":                    {None, padded(2, 6), false},
		"the same in a record that is scanned":      {None, longOffset, false},
		"a key length of six bytes":                 {None, padded(3, 6), false},
		"a header count of six bytes":               {None, padded(7, 6), false},
		"a header's value length of six bytes":      {None, padded(10, 6), false},
	} {
		b := batchOfFrame(t, tt.codec, 1, tt.frame)
		if _, err := b.CheckRecords(DefaultRules()); (err == nil) != tt.portable || err != nil && protocol.CodeOf(err) != protocol.InvalidRecord {
			t.Errorf("%s: got %v, want portable = %t", name, err, tt.portable)
		}
		if _, _, found, err := b.FirstSince(0, 0, DefaultDecompressLimits()); !found || err != nil || len(collect(t, b)) != 1 {
			t.Errorf("%s: a stored batch cannot be read: %v", name, err)
		}
	}
}

func TestLZ4MatchAtTheEndOfAFullBlock(t *testing.T) {
	// One literal, a match of 100 bytes, a match of 4 bytes and five literals.
	block := []byte{0x1f, 'a', 1, 0, 100 - 19, 0x00, 1, 0, 0x50, 1, 2, 3, 4, 5}
	for blockSize, want := range map[int]bool{110: false, 112: false, 113: true} {
		if err := checkLZ4Block(block, blockSize); (err == nil) != want {
			t.Errorf("a block size of %d: got %v", blockSize, err)
		}
	}
}
