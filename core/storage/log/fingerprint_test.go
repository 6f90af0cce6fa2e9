package log

import (
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/log/compaction"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// keyedBatch returns a batch of records such as "a=1", or "a" for a tombstone. They are a millisecond apart.
func keyedBatch(timestamp int64, records string) record.Batch {
	b := record.NewBuilder()
	for i, r := range strings.Fields(records) {
		if key, value, ok := strings.Cut(r, "="); ok {
			b.Add(timestamp+int64(i), []byte(key), []byte(value))
		} else {
			b.Add(timestamp+int64(i), []byte(key), nil)
		}
	}
	return b.Bytes()
}

// compactedAlone returns what a pass leaves of a log's only batch. Each pass is an hour later, and only the first finds new keys.
func compactedAlone(t *testing.T, b record.Batch, pass int) record.Batch {
	t.Helper()
	now := time.UnixMilli(0).Add(time.Duration(1+pass) * time.Hour)
	p := compaction.NewPass(compaction.Config{MapBytes: 1 << 10, Now: now, Reached: now, DeleteRetention: time.Minute, Limits: record.DefaultDecompressLimits()})
	dirty := b
	if pass > 0 {
		dirty = b.AppendPlaceholder(nil)
	}
	_, err := p.Collect(dirty)
	must.NoError(t, err)
	left, err := p.Filter(nil, b, true)
	must.NoError(t, err)
	return left
}

func TestCompactionKeepsTheResidue(t *testing.T) {
	seen := map[Fingerprint]string{}
	for _, records := range []string{"a=1", "a=2", "b=1", "a=1 a=2", "a=1 b=1 a=2", "c=1 b=1 b", "a", "a=1 a", "a b c"} {
		for _, timestamp := range []int64{1000, 2000} {
			b := keyedBatch(timestamp, records)
			want := ResidueOf(b)
			if other, ok := seen[want]; want == 0 || ok {
				t.Errorf("%q has the residue %d, like %q", records, want, other)
			}
			seen[want] = records
			for pass := range 3 {
				b = compactedAlone(t, b, pass)
				if got := ResidueOf(b); got != want {
					t.Errorf("pass %d has changed the residue of %q from %d to %d", pass, records, want, got)
				}
			}
			if !strings.Contains(records, "=") && b.Count() > 0 {
				t.Errorf("the tombstones of %q have not expired", records)
			}
		}
	}
}
