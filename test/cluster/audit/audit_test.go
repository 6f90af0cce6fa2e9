package audit

import (
	"encoding/binary"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestLevelsOff(t *testing.T) {
	for name, tt := range map[string]struct {
		series []int64
		ok     bool
	}{
		"warm-up":    {[]int64{10, 50, 80, 95, 100, 102, 104, 103, 105}, true},
		"sawtooth":   {[]int64{10, 50, 90, 10, 30, 10, 50, 70, 90}, true},
		"late spike": {[]int64{50, 50, 50, 50, 50, 50, 50, 50, 500}, true},
		"leak":       {[]int64{100, 105, 110, 115, 120, 125, 130, 135, 140}, false},
		"late leak":  {[]int64{50, 50, 50, 50, 50, 50, 60, 70, 80}, false},
		"too short":  {[]int64{50, 50, 50}, false},
	} {
		if err := LevelsOff(tt.series); (err == nil) != tt.ok {
			t.Errorf("%s: got %v, want success %v", name, err, tt.ok)
		}
	}
}

func TestAccumulates(t *testing.T) {
	for name, tt := range map[string]struct {
		series []int64
		want   bool
	}{
		"slow leak": {[]int64{100, 100, 101, 101, 101, 102, 102, 102, 103}, true},
		"warm-up":   {[]int64{10, 50, 80, 95, 100, 100, 100, 100, 100}, false},
		"sawtooth":  {[]int64{10, 50, 20, 10, 30, 40, 50, 70, 90}, false},
		"too short": {[]int64{1, 2, 3, 4}, false},
	} {
		if got := Accumulates(tt.series); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}

// segments returns a batch for each word: key=value, a key alone for a tombstone, either after + in a transaction,
// commit or abort. A dot is an offset without a record.
func segments(words string) (log []byte) {
	const transactional, control = 0x10, 0x20
	for offset, word := range strings.Fields(words) {
		b := kmsg.RecordBatch{FirstOffset: int64(offset), Magic: 2, NumRecords: 1}
		key, value, hasValue := strings.Cut(word, "=")
		switch {
		case word == ".":
			continue
		case word == "commit":
			b.Attributes, key = transactional|control, commitMarker
		case word == "abort":
			b.Attributes, key = transactional|control, "\x00\x00\x00\x00"
		case word[0] == '+':
			b.Attributes, key = transactional, key[1:]
		}
		r := kmsg.Record{Key: []byte(key)}
		if hasValue {
			r.Value = []byte(value)
		}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		b.Records = r.AppendTo(nil)
		b.Length = int32(len(b.AppendTo(nil)) - 12)
		encoded := b.AppendTo(nil)
		binary.BigEndian.PutUint32(encoded[17:], crc32.Checksum(encoded[21:], crc32.MakeTable(crc32.Castagnoli)))
		log = append(log, encoded...)
	}
	return log
}

func TestReplicasAreCompared(t *testing.T) {
	for _, tt := range []struct {
		a, b        string
		tail, table bool
	}{
		{"a=1 a=2", ". a=2", true, true},
		{"a=1 b=2", ". b=2", true, false},
		{"a=1 a=2", "a=1", false, false},
		{"a=1", "", false, false},
		{"b=1 a=1 a", "b=1", false, true},
		{"a=1 a", "a=1", false, false},
		{"a=1 +a=2 abort +b=3 commit", "a=1 . . +b=3 commit", false, true},
		{"a=1 +a=2 commit", "a=1 +a=2 abort", false, false},
		{"+a=2 commit", "+a=2", false, false},
	} {
		for _, pair := range [][2]string{{tt.a, tt.b}, {tt.b, tt.a}} {
			a, b := segments(pair[0]), segments(pair[1])
			if tail, table := SameTail(a, b), SameTable(a, b); (tail == nil) != tt.tail || (table == nil) != tt.table {
				t.Errorf("%q: got %v and %v, want the same tail %v and the same table %v", pair, tail, table, tt.tail, tt.table)
			}
		}
	}
}
