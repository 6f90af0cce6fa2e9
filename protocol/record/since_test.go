package record

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"github.com/quorate/quorate/protocol"
)

// TestFirstSince compares the result with that of a full record reader.
func TestFirstSince(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, codec := range codecs {
		for n := range 50 {
			var records []rawRecord
			delta := int64(0)
			for range 1 + random.IntN(20) {
				records = append(records, rawRecord{
					delta: delta, timestamp: random.Int64N(30), keyLength: -1, value: strings.Repeat("v", random.IntN(2*windowSize)),
				})
				delta += 1 + random.Int64N(3) // compacted
			}
			b := rawBatch(t, codec, len(records), payloadOf(records...))
			binary.BigEndian.PutUint32(b[23:], uint32(delta)) // last offset delta
			if n%5 == 0 {
				b.SetLogAppendTime(1017)
			}
			offset, timestamp := random.Int64N(delta+1), 1000+random.Int64N(32)
			want := "0 0 false"
			for r, err := range b.Records(DefaultDecompressLimits()) {
				if err != nil {
					t.Fatal(err)
				}
				if r.Offset >= offset && r.Timestamp >= timestamp {
					want = fmt.Sprint(r.Offset, r.Timestamp, true)
					break
				}
			}
			o, ts, ok, err := b.FirstSince(offset, timestamp, DefaultDecompressLimits())
			if got := fmt.Sprint(o, ts, ok); got != want || err != nil {
				t.Errorf("%v, from offset %d and timestamp %d: got %s, want %s, %v", codec, offset, timestamp, got, want, err)
			}
		}
	}
}

func TestFirstSinceMalformed(t *testing.T) {
	good := rawRecord{value: "value"}
	for name, bad := range map[string]rawRecord{
		"a length beyond the end": {delta: 1, value: "value", length: 1},
		"a negative length":       {delta: 1, value: "value", length: -1000},
		"a delta beyond the last": {delta: 2, value: "value"},
		"a delta below zero":      {delta: -1, value: "value"},
	} {
		for _, codec := range codecs {
			b := rawBatch(t, codec, 2, payloadOf(good, bad))
			if _, _, ok, err := b.FirstSince(0, 0, DefaultDecompressLimits()); !ok || err != nil {
				t.Errorf("%v, %s after the match: %v", codec, name, err)
			}
			if _, _, _, err := b.FirstSince(1, 0, DefaultDecompressLimits()); !errors.Is(err, ErrMalformed) {
				t.Errorf("%v, %s: got %v, want ErrMalformed", codec, name, err)
			}
		}
	}
}

// TestFirstSinceMemory checks that memory does not grow with the batch: a client that asks for
// timestamps may have produced bombs before.
func TestFirstSinceMemory(t *testing.T) {
	b := rawBatch(t, Zstd, 1, payloadOf(rawRecord{value: string(make([]byte, 64<<20))}))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, _, ok, err := b.FirstSince(0, 2000, DefaultDecompressLimits()); ok || err != nil {
		t.Fatal(ok, err)
	}
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > 20<<20 {
		t.Errorf("allocated %d bytes for one batch, want at most 20 MiB", got)
	}
}

// TestBombsLetOthersGoFirst checks that bombs yield. A request that is decoded in the slow lane holds memory that
// others need, so it must not wait for whole bombs.
func TestBombsLetOthersGoFirst(t *testing.T) {
	bomb := rawBatch(t, Zstd, 1, payloadOf(rawRecord{value: string(make([]byte, 100<<20))}))
	done := make(chan error, 10)
	for range cap(done) {
		go func() {
			_, err := bomb.CheckRecords(DefaultRules())
			done <- err
		}()
	}
	for len(bombLane) < cap(bombLane) {
		runtime.Gosched()
	}
	for range 10 {
		protocol.EnterSlowLane()()
	}
	if len(done) > 3 {
		t.Errorf("%d of %d bombs went first", len(done), cap(done))
	}
	for range cap(done) {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}
