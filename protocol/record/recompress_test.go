package record

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

// A batch changes its codec and nothing else, whatever the level.
func TestRecompress(t *testing.T) {
	records := someRecords(300) // including headers, keys and nulls
	levels := map[Codec][]int{None: {0}, Snappy: {0}, Gzip: {-1, 1, 9}, LZ4: {1, 9, 10, 17}, Zstd: {-131072, 1, 3, 9, 22}}
	for from, franz := range franzCodecs {
		b := Batch(franzBatch(t, records, franz, func(b *kmsg.RecordBatch) {
			b.ProducerID, b.ProducerEpoch, b.FirstSequence = 5, 2, 77
		}))
		want := recordsOf(t, b)
		for to, levels := range levels {
			for _, level := range levels {
				t.Run(fmt.Sprint(from, " to ", to, " ", level), func(t *testing.T) {
					reserved := 0
					out, release, err := b.Recompress(Recompression{
						Codec: to, Level: level, Limits: DefaultDecompressLimits(),
						Reserve: func() func() { reserved++; return func() { reserved-- } },
					})
					if err != nil || reserved != 1 {
						t.Fatalf("got %v and %d reservations, want nil and 1", err, reserved)
					}
					release()
					if reserved != 0 {
						t.Errorf("%d reservations are left", reserved)
					}
					if err := Validate(out, Limits{SingleBatch: true}); err != nil || out.Codec() != to || !equalRecords(recordsOf(t, out), want) {
						t.Errorf("got codec %s, error %v; want a valid batch with the target codec and the same records", out.Codec(), err)
					}
					a, b := bytes.Clone(b[:HeaderSize]), bytes.Clone(out[:HeaderSize])
					for _, header := range [][]byte{a, b} {
						clear(header[lengthAt : lengthAt+4])
						clear(header[crcAt : crcAt+4])
						header[attributesAt+1] &^= codecMask
					}
					if !bytes.Equal(a, b) {
						t.Errorf("header %x became %x", a, b)
					}
				})
			}
		}
	}
}

// A batch that grows beyond max.message.bytes is refused, and releases its reservation.
func TestRecompressIsBounded(t *testing.T) {
	noise := make([]byte, 100_000)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(noise) // never fails
	big := NewBuilder()
	big.Add(1, nil, noise)
	zeros := NewBuilder()
	zeros.Add(1, nil, make([]byte, 20<<20)) // first in the ordinary lane, then in the bomb lane
	bomb, _, err := Batch(zeros.Bytes()).Recompress(Recompression{Codec: Zstd, Level: 3, Limits: DefaultDecompressLimits()})
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name  string
		batch Batch
		codec Codec
		limit int
		want  protocol.ErrorCode
	}{
		{"too large in every codec", big.Bytes(), Zstd, 100_000, protocol.MessageTooLarge},
		{"too large in every codec", big.Bytes(), Snappy, 100_000, protocol.MessageTooLarge},
		{"too large in every codec", big.Bytes(), LZ4, 100_000, protocol.MessageTooLarge},
		{"too large in every codec", big.Bytes(), Gzip, 100_000, protocol.MessageTooLarge},
		{"too large uncompressed", bomb, None, 1 << 20, protocol.MessageTooLarge},
		{"small in another codec", bomb, Gzip, 1 << 20, protocol.None},
	} {
		t.Run(fmt.Sprint(tt.name, " ", tt.codec), func(t *testing.T) {
			reserved := 0
			out, release, err := tt.batch.Recompress(Recompression{
				Codec: tt.codec, Level: 1, MaxBatchBytes: tt.limit, Limits: DefaultDecompressLimits(),
				Reserve: func() func() { reserved++; return func() { reserved-- } },
			})
			release()
			if protocol.CodeOf(err) != tt.want || len(out) > tt.limit || reserved != 0 {
				t.Errorf("%d bytes, %v, %d reservations are left", len(out), err, reserved)
			}
		})
	}
}
