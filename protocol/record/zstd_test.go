package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/quorate/quorate/test/slow"
)

// zstdFrame compresses src with a window. A stream does not know its size in advance, as with Java's producer;
// otherwise the frame may be a single segment.
func zstdFrame(t testing.TB, src []byte, window int, stream bool) []byte {
	t.Helper()
	var out bytes.Buffer
	w, err := zstd.NewWriter(&out, zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1), zstd.WithSingleSegment(!stream))
	if err != nil {
		t.Fatal(err)
	}
	if !stream {
		return w.EncodeAll(src, nil)
	}
	if _, err := w.Write(src); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(w.Flush(), w.Close()); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

// farMatch returns data that compresses only with a match distance of back bytes.
func farMatch(back int) []byte {
	random := rand.NewChaCha8([32]byte{7})
	b := make([]byte, back+1<<20)
	_, _ = random.Read(b[:back]) // never fails
	copy(b[back:], b)
	return b
}

// The windows of all zstd levels and all kinds of frame can be read.
func TestZstdWindows(t *testing.T) {
	slow.Test(t)
	small := []byte(strings.Repeat("a small batch of a high level ", 100))
	far := farMatch(20 << 20)
	farFrame := zstdFrame(t, far, 64<<20, true)
	if len(farFrame) > len(far)-900<<10 {
		t.Fatalf("%d bytes became %d: the match was not found", len(far), len(farFrame))
	}
	skippable := append([]byte{0x50, 0x2a, 0x4d, 0x18, 3, 0, 0, 0}, "skp"...)
	tests := []struct {
		name      string
		src, want []byte
	}{
		{"small input with a 128 MiB window", zstdFrame(t, small, 128<<20, true), small},
		{"a match 20 MiB back", farFrame, far},
		{"a large single segment", zstdFrame(t, far, 64<<20, false), far},
		{"a large frame after others", slices.Concat(zstdFrame(t, small, 1<<20, false), skippable, zstdFrame(t, small, 64<<20, true)), slices.Concat(small, small)},
	}
	if path, err := exec.LookPath("zstd"); err == nil { // the reference encoder, at its highest level
		cmd := exec.Command(path, "--ultra", "-22", "--no-check", "-c")
		cmd.Stdin = bytes.NewReader(small)
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(err)
		}
		tests = append(tests, struct {
			name      string
			src, want []byte
		}{"reference encoder", out, small})
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := Decompress(Zstd, tt.src, DefaultDecompressLimits())
			if err != nil || !bytes.Equal(got, tt.want) {
				t.Errorf("got %d bytes, want %d (%v)", len(got), len(tt.want), err)
			}
		})
	}
}

// Declaring a large window does not by itself allocate memory.
func TestZstdWindowTakesNoMemory(t *testing.T) {
	frame := zstdFrame(t, []byte("little"), 128<<20, true)
	single := append([]byte{0x28, 0xb5, 0x2f, 0xfd, 0xa0}, binary.LittleEndian.AppendUint32(nil, 100<<20)...) // says 100 MiB
	single = append(single, 1|6<<3, 0, 0)                                                                     // and has 6 bytes
	single = append(single, "little"...)
	read := func(src []byte) error {
		_, err := Decompress(Zstd, src, DefaultDecompressLimits())
		return err
	}
	if err := read(frame); err != nil { // the pool has a decoder now
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range 10 {
		if err := read(frame); err != nil {
			t.Fatal(err)
		}
		if err := read(single); !errors.Is(err, ErrMalformed) {
			t.Fatalf("a frame that is shorter than it says: %v", err)
		}
	}
	runtime.ReadMemStats(&after)
	// The pool may lose its decoder at any time; each has zstdWindow and a little more.
	if took := after.TotalAlloc - before.TotalAlloc; took > 20*2*zstdWindow {
		t.Errorf("20 small frames took %d MiB", took>>20)
	}
}

// Consumers accept windows up to 128 MiB; the decoders of their libraries refuse larger ones.
func TestZstdWindowTooLarge(t *testing.T) {
	if _, err := Decompress(Zstd, zstdFrame(t, []byte("x"), 256<<20, true), DefaultDecompressLimits()); !errors.Is(err, ErrMalformed) {
		t.Errorf("a window of 256 MiB: %v", err)
	}
}

// The other codecs' extreme settings can be read too.
func TestCodecVariants(t *testing.T) {
	src := farMatch(5 << 20)[:5<<20+100]
	lz4Of := func(options ...lz4.Option) []byte {
		var out bytes.Buffer
		w := lz4.NewWriter(&out)
		if err := w.Apply(options...); err != nil {
			t.Fatal(err)
		}
		if _, err := io.Copy(w, bytes.NewReader(src)); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		return out.Bytes()
	}
	compress := func(codec Codec, src []byte) []byte {
		out, err := Compress(nil, codec, src)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	for _, tt := range []struct {
		name  string
		codec Codec
		src   []byte
	}{
		{"lz4 in blocks of 4 MiB", LZ4, lz4Of(lz4.BlockSizeOption(lz4.Block4Mb), lz4.ChecksumOption(true), lz4.BlockChecksumOption(true), lz4.SizeOption(uint64(len(src))))},
		{"gzip in two members", Gzip, slices.Concat(compress(Gzip, src[:1000]), compress(Gzip, src[1000:]))},
		{"snappy in two frames", Snappy, slices.Concat(compress(Snappy, src[:1000]), compress(Snappy, src[1000:]))},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := Decompress(tt.codec, tt.src, DefaultDecompressLimits())
			if err != nil || !bytes.Equal(got, src) {
				t.Errorf("got %d bytes, want %d (%v)", len(got), len(src), err)
			}
		})
	}
}
