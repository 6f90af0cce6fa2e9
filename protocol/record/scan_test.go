package record

import (
	"math"
	"strings"
	"testing"
)

// Varints grow at 64 and at 8192, where the fast path ends.
func TestRecordSizesAroundVarintWidths(t *testing.T) {
	for size := range 8200 {
		if size > 100 && size < 8150 {
			continue
		}
		field := strings.Repeat("\x80", size)
		for _, r := range []rawRecord{
			{keyLength: -1, value: field},
			{keyLength: int64(size), key: field},
			{keyLength: -1, headers: 1, headerKey: int64(size)},
		} {
			b := r.bytes()
			want := len(b)
			if want >= 8192+3 { // the length and its three bytes
				want = 0
			}
			if got, _, _ := scanRecord(b, 0); got != want {
				t.Fatalf("a field of %d bytes: scanned %d bytes, want %d", size, got, want)
			}
			if _, err := rawBatch(t, None, 1, b).CheckRecords(DefaultRules()); err != nil {
				t.Fatalf("a field of %d bytes: %v", size, err)
			}
		}
	}
}

func TestScanReadsDeltasOfEveryWidth(t *testing.T) {
	deltas := []int64{0, 1, -1, 63, 64, -64, -65, 8191, 8192, -8192, -8193, math.MaxInt32, math.MinInt64}
	for _, timestamp := range deltas {
		for _, offset := range deltas {
			b := rawRecord{timestamp: timestamp, delta: offset, keyLength: 1, key: "k"}.bytes()
			if size, got, keyed := scanRecord(b, offset); size != len(b) || got != timestamp || !keyed {
				t.Errorf("deltas %d and %d: got %d of %d bytes, timestamp %d, keyed %v", timestamp, offset, size, len(b), got, keyed)
			}
			if size, _, _ := scanRecord(b, offset+1); size != 0 {
				t.Errorf("deltas %d and %d: accepted a wrong offset", timestamp, offset)
			}
			for n := 1; n < len(b); n++ {
				cut := append([]byte{byte(2 * (n - 1))}, b[1:n]...) // its length is right, but a field is missing
				if size, _, _ := scanRecord(cut, offset); size != 0 {
					t.Errorf("deltas %d and %d: accepted the first %d bytes", timestamp, offset, n)
				}
			}
		}
	}
}
