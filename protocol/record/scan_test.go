package record

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"testing"
)

// checkerOf returns a checker for a record that other bytes follow, so that it is not near the end of the window.
func checkerOf(record []byte, rules Rules) *checker {
	w := &window{buf: slices.Concat(record, make([]byte, len(recordHead{})))}
	return &checker{batch: make(Batch, HeaderSize), rules: rules, window: w, maxTimestamp: math.MinInt64}
}

// scanned returns how many bytes scan accepts as the record at an index, and the timestamp.
func scanned(t *testing.T, record []byte, index int32, rules Rules) (size int, timestamp int64) {
	t.Helper()
	c := checkerOf(record, rules)
	if next := c.scan(index, index+1); (next > index) != (c.window.position() > 0) {
		t.Fatalf("scan went from record %d to %d, and read %d bytes", index, next, c.window.position())
	}
	return int(c.window.position()), c.maxTimestamp
}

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
			if got, _ := scanned(t, b, 0, DefaultRules()); got != want {
				t.Fatalf("a field of %d bytes: scanned %d bytes, want %d", size, got, want)
			}
			if _, err := rawBatch(t, None, 1, b).CheckRecords(DefaultRules()); err != nil {
				t.Fatalf("a field of %d bytes: %v", size, err)
			}
		}
	}
}

func TestScanReadsDeltasOfEveryWidth(t *testing.T) {
	rules := DefaultRules()
	for _, timestamp := range []int64{0, 1, -1, 63, 64, -64, -65, 8191, 8192, -8192, -8193, math.MaxInt64, math.MinInt64} {
		for _, index := range []int32{0, 1, 63, 64, 8191, 8192, math.MaxInt32 - 2} {
			b := rawRecord{timestamp: timestamp, delta: int64(index), keyLength: 1, key: "k"}.bytes()
			if size, got := scanned(t, b, index, rules); size != len(b) || got != timestamp {
				t.Errorf("deltas %d and %d: got %d of %d bytes, timestamp %d", timestamp, index, size, len(b), got)
			}
			if size, _ := scanned(t, b, index+1, rules); size != 0 {
				t.Errorf("deltas %d and %d: accepted a wrong offset", timestamp, index)
			}
			for n := 1; n < len(b); n++ {
				cut := append([]byte{byte(2 * (n - 1))}, b[1:]...) // its last fields lie beyond its length
				if size, _ := scanned(t, cut, index, rules); size != 0 {
					t.Errorf("deltas %d and %d: accepted the first %d bytes", timestamp, index, n)
				}
			}
		}
	}
}

func TestScanTakesUnusualButValidRecords(t *testing.T) {
	for name, b := range map[string][]byte{
		"no timestamp": rawRecord{timestamp: NoTimestamp}.bytes(),
		"64 headers":   rawRecord{timestamp: 1, headers: 64, tail: strings.Repeat("\x00\x01", 64)}.bytes(),
	} {
		if size, _ := scanned(t, b, 0, Rules{Earliest: 1, Latest: 1}); size != len(b) {
			t.Errorf("%s: scanned %d of %d bytes", name, size, len(b))
		}
	}
}

// Every bit is flipped, and every pair of bytes takes the values at which a varint changes its sign or width.
func TestScanAcceptsOnlyWhatReadingEachFieldAccepts(t *testing.T) {
	strict := Rules{Keyed: true, Earliest: 1, Latest: 63}
	values := []byte{0, 1, 2, 3, 4, 5, 0x7e, 0x7f, 0x80, 0x81, 0x82, 0xff}
	for _, r := range []rawRecord{
		{timestamp: 1, keyLength: -1},
		{timestamp: 1, keyLength: 1, key: "k", value: "v"},
		{timestamp: math.MaxInt64, keyLength: 1, key: "k", value: "v"},
		{timestamp: 1, keyLength: 1, key: "k", headers: 1, headerKey: 1},
		{timestamp: 1, keyLength: 1, key: "k", value: strings.Repeat("\x00", 64)},
	} {
		original := r.bytes()
		for bit := range 8 * len(original) {
			b := bytes.Clone(original)
			b[bit/8] ^= 1 << (bit % 8)
			wantScanToAgree(t, b, DefaultRules())
		}
		fields := min(len(original), 18)
		for n := range fields * fields * len(values) * len(values) {
			b, places := bytes.Clone(original), n/len(values)/len(values)
			b[places%fields], b[places/fields] = values[n%len(values)], values[n/len(values)%len(values)]
			wantScanToAgree(t, b, DefaultRules())
			wantScanToAgree(t, b, strict)
		}
	}
}

func FuzzScan(f *testing.F) {
	f.Add(rawRecord{keyLength: -1, value: "v"}.bytes(), false, int64(0))
	f.Add(rawRecord{timestamp: 1 << 40, keyLength: 1, key: "k", headers: 1, headerKey: 2}.bytes(), true, int64(1<<41))
	f.Fuzz(func(t *testing.T, record []byte, keyed bool, latest int64) {
		wantScanToAgree(t, record, Rules{Keyed: keyed, Earliest: -latest, Latest: latest})
	})
}

func wantScanToAgree(t *testing.T, record []byte, rules Rules) {
	size, timestamp := scanned(t, record, 0, rules)
	if size == 0 {
		return
	}
	c := checkerOf(record, rules)
	if err := c.record(0); err != nil || c.errors.Total > 0 || c.window.position() != int64(size) || c.maxTimestamp != timestamp {
		t.Fatalf("% x: scan accepts %d bytes with timestamp %d; reading each field gives %d bytes, timestamp %d, error %v, rejections %v",
			record, size, timestamp, c.window.position(), c.maxTimestamp, err, c.errors.Records)
	}
}
