package compaction

import (
	"bytes"
	"math"
	"testing"
	"time"

	"github.com/quorate/quorate/protocol/record"
)

// single returns a batch with one record of the key "k". A nil value makes it a tombstone.
func single(offset int64, value []byte, transactional bool) record.Batch {
	b := record.NewBuilder()
	if transactional {
		b.SetProducer(7, 0, 0)
		b.SetTransactional()
	}
	b.Add(1000, []byte("k"), value)
	batch := record.Batch(b.Bytes())
	batch.SetBaseOffset(offset)
	return batch
}

// runPass takes the first clean batches as compacted, collects the next dirty ones, and filters all. Every transaction counts as aborted.
func runPass(t *testing.T, now time.Time, clean, dirty int, batches ...record.Batch) (kept []byte) {
	t.Helper()
	p := NewPass(Config{
		Now: now, Reached: now, DeleteRetention: retention, Limits: record.DefaultDecompressLimits(),
		LastOfProducer: func(record.Batch) bool { return false },
		Aborted:        func(record.Batch) bool { return true },
	})
	for _, b := range batches[:clean] {
		p.Survey(b, false)
	}
	for _, b := range batches[clean : clean+dirty] {
		if room, err := p.Collect(b); !room || err != nil {
			t.Fatalf("Collect = %v, %v; want true, nil", room, err)
		}
	}
	for _, b := range batches {
		var err error
		if kept, err = p.Filter(kept, b, false); err != nil {
			t.Fatal(err)
		}
	}
	if got := p.Stats().BytesKept; got != int64(len(kept)) {
		t.Errorf("BytesKept is %d, want %d", got, len(kept))
	}
	return kept
}

func TestAbortedRecordDoesNotReplaceACommittedOne(t *testing.T) {
	want := single(0, []byte("committed"), false)
	if got := runPass(t, time.UnixMilli(1e12), 0, 2, want, single(1, []byte("aborted"), true)); !bytes.Equal(got, want) {
		t.Errorf("kept %q, want %q", got, []byte(want))
	}
}

func TestTombstoneIsRemovedOnlyWhenExpiredAndAlone(t *testing.T) {
	found := time.UnixMilli(1e12)
	tombstone := runPass(t, found, 0, 1, single(0, nil, false))
	for _, tt := range []struct {
		age          time.Duration
		clean, dirty int
		stays        bool
	}{{retention - time.Millisecond, 1, 0, true}, {retention, 1, 0, false}, {retention, 0, 1, true}, {retention, 0, 0, true}} {
		if kept := runPass(t, found.Add(tt.age), tt.clean, tt.dirty, tombstone); (len(kept) > 0) != tt.stays {
			t.Errorf("%+v: kept %d bytes", tt, len(kept))
		}
	}
}

func TestBytesForIsEnoughWithoutWaste(t *testing.T) {
	for n := range 200 {
		if got := NewOffsets(int(BytesFor(int64(n)))).limit; got < n || got > n+2 {
			t.Errorf("the memory for %d keys holds %d", n, got)
		}
	}
}

// A horizon is never shortened, so one that is centuries ahead would outlast the setting that caused it.
func TestUnlimitedRetentionAssignsNoHorizon(t *testing.T) {
	now, marker := time.UnixMilli(1e12), record.NewMarker(record.Marker{}, 7, 0, 1000)
	for _, b := range []record.Batch{single(0, nil, false), marker} {
		p := NewPass(Config{
			Now: now, Reached: now, DeleteRetention: math.MaxInt64, Limits: record.DefaultDecompressLimits(),
			Live: func(int64) bool { return false },
		})
		p.Survey(b, false)
		kept, err := p.Filter(nil, b, false)
		if markers := p.Markers(); err != nil || !bytes.Equal(kept, b) || markers.ExpiredBytes(now.UnixMilli(), 0) != 0 {
			t.Fatalf("got %q, %v and %+v, want the batch as it was, and nothing due", kept, err, markers)
		}
		if horizon, _ := record.Batch(runPass(t, now, 1, 0, kept)).DeleteHorizon(); horizon != now.Add(retention).UnixMilli() {
			t.Errorf("a later pass has assigned the horizon %d", horizon)
		}
	}
}
