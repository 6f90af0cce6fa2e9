package record

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/gzip"
	"github.com/pierrec/lz4/v4"
)

func batchOfFrame(t *testing.T, codec Codec, count int, frame []byte) Batch {
	b := rawBatch(t, None, count, frame)
	b[attributesAt+1] = byte(codec)
	b.sign()
	return b
}

// lz4Frame ends a block after every flushBytes.
func lz4Frame(t *testing.T, payload []byte, flushBytes int, options ...lz4.Option) []byte {
	var frame bytes.Buffer
	w := lz4.NewWriter(&frame)
	errs := []error{w.Apply(options...)}
	for at := 0; at < len(payload); at += flushBytes {
		_, err := w.Write(payload[at:min(at+flushBytes, len(payload))])
		errs = append(errs, err, w.Flush())
	}
	if err := errors.Join(append(errs, w.Close())...); err != nil {
		t.Fatal(err)
	}
	return frame.Bytes()
}

func payloadOfSmallRecords(count int) (payload []byte) {
	for i := range count {
		payload = append(payload, rawRecord{delta: int64(i), value: strings.Repeat("v", i%23)}.bytes()...)
	}
	return payload
}

func TestRecordsAcrossLZ4Blocks(t *testing.T) {
	const count = 30_000
	payload := payloadOfSmallRecords(count)
	for _, size := range []lz4.BlockSize{lz4.Block4Mb, lz4.Block64Kb, lz4.Block1Mb, lz4.Block256Kb} {
		for _, flushBytes := range []int{5000, 64<<10 + 1, len(payload)} {
			b := batchOfFrame(t, LZ4, count, lz4Frame(t, payload, flushBytes, lz4.BlockSizeOption(size)))
			if _, err := b.CheckRecords(DefaultRules()); err != nil {
				t.Errorf("blocks of %v, flushed after %d bytes: %v", size, flushBytes, err)
			}
		}
	}
}

// TestFramesThatAConsumerRefusesAreRefused flips a bit in each byte of a frame, and cuts the frame there.
func TestFramesThatAConsumerRefusesAreRefused(t *testing.T) {
	const count = 10
	payload := payloadOfSmallRecords(count)
	for codec, frame := range map[Codec][]byte{
		LZ4:  lz4Frame(t, payload, 100, lz4.BlockSizeOption(lz4.Block64Kb), lz4.BlockChecksumOption(true)),
		Gzip: compress(t, Gzip, payload),
	} {
		for at := range frame {
			flipped := bytes.Clone(frame)
			flipped[at] ^= 1 << (at % 8)
			for _, changed := range [][]byte{flipped, frame[:at]} {
				_, err := batchOfFrame(t, codec, count, changed).CheckRecords(DefaultRules())
				if err == nil && !decodesTo(codec, changed, payload) {
					t.Errorf("%v: accepted %d of %d bytes with a change at %d", codec, len(changed), len(frame), at)
				}
			}
		}
	}
}

func decodesTo(codec Codec, frame, want []byte) bool {
	var r io.Reader = lz4.NewReader(bytes.NewReader(frame))
	if codec == Gzip {
		var err error
		if r, err = gzip.NewReader(bytes.NewReader(frame)); err != nil {
			return false
		}
	}
	got, err := io.ReadAll(r)
	return err == nil && bytes.Equal(got, want)
}

func TestLargeBatchRestartsOnlyIfTheBombLaneIsFull(t *testing.T) {
	payload := payloadOf(rawRecord{value: string(make([]byte, 2*quickBytes))})
	for _, codec := range []Codec{Gzip, LZ4, Zstd} {
		b := rawBatch(t, codec, 1, payload)
		for _, tt := range []struct {
			bombs, limit, passes int
			want                 error
		}{
			{0, len(payload), 1, nil},
			{0, len(payload) - 1, 1, ErrTooLarge},
			{cap(bombLane), len(payload), 2, nil},
			{cap(bombLane), len(payload) - 1, 2, ErrTooLarge},
		} {
			for range tt.bombs {
				bombLane <- struct{}{}
			}
			passes, bombs := 0, tt.bombs
			err := b.read(decoderLimits{MaxBytes: tt.limit}, func(w *window) error {
				passes++
				_, err := b.check(w, DefaultRules())
				for ; bombs > 0; bombs-- {
					<-bombLane
				}
				return err
			})
			if held := len(quickLane) + len(bombLane); !errors.Is(err, tt.want) || passes != tt.passes || held != 0 {
				t.Errorf("%v, %+v: got %v after %d passes, with %d places still held", codec, tt, err, passes, held)
			}
		}
	}
}
