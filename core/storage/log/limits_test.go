package log

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

func TestConfigLimitsAreExact(t *testing.T) {
	// Each function sets a field to its limit, plus over.
	for name, set := range map[string]func(c *Config, over int){
		"smallest segment": func(c *Config, over int) { c.SegmentBytes = int64(1 - over) },
		"largest segment":  func(c *Config, over int) { c.SegmentBytes = math.MaxInt32 + int64(over) },
		"age":              func(c *Config, over int) { c.SegmentAge = time.Duration(-over) },
		"jitter":           func(c *Config, over int) { c.SegmentJitter = time.Duration(-over) },
		"index size":       func(c *Config, over int) { c.SegmentIndexBytes = 1 - over },
		"index interval":   func(c *Config, over int) { c.IndexIntervalBytes = 1 - over },
		"smallest batch":   func(c *Config, over int) { c.MaxBatchBytes = 1 - over },
		"largest batch":    func(c *Config, over int) { c.MaxBatchBytes = wal.MaxAppendBytes + over },
		"sync mode":        func(c *Config, over int) { c.Sync = SyncElsewhere + SyncMode(over) },
		"producer expiry":  func(c *Config, over int) { c.ProducerExpiry = time.Duration(1 - over) },
		"producers":        func(c *Config, over int) { c.MaxProducers = 1 - over },
	} {
		for over := range 2 {
			cfg := DefaultConfig()
			set(&cfg, over)
			if err := cfg.Validate(); (err == nil) != (over == 0) {
				t.Errorf("%s, %d beyond the limit: %v", name, over, err)
			}
		}
	}
}

func TestSegmentsFillExactly(t *testing.T) {
	b, cfg := stamped(1), DefaultConfig()
	cfg.SegmentBytes, cfg.MaxBatchBytes = int64(2*len(b)), len(b)
	r := newRig(t, cfg)
	mustAppend(t, r.Log, 0, slices.Repeat(b, 5))
	r.wantSegments(0, 2, 4)
	must.NoError(t, r.compact())
	if _, err := r.AppendAsLeader(0, stamped(1, 1), AppendOptions{}); err == nil {
		t.Error("a batch above the limit was accepted")
	}
}

func TestRelativeOffsetsFitIn32Bits(t *testing.T) {
	const base, last = 100, 100 + math.MaxInt32
	r := newRig(t, DefaultConfig())
	must.NoError(t, r.Reset(base))
	add := func(offset int64) error { return errorOf(copyInto(r.Log, placed(offset, 0, stamped(1)))) }
	if err := add(last + 1); !errors.Is(err, ErrNotContiguous) {
		t.Errorf("a gap larger than a segment: got %v, want ErrNotContiguous", err)
	}
	must.NoError(t, add(last))

	must.NoError(t, errors.Join(r.Reset(base), add(base), add(last), add(last+1)))
	r.wantSegments(base, last+1)

	must.NoError(t, r.Reset(base))
	for _, offset := range []int64{base, last, last + 1} {
		must.NoError(t, add(offset))
		mustRoll(t, r.Log)
	}
	must.NoError(t, r.compact())
	r.wantSegments(base, last+1, last+2)
}

func TestSegmentAgeIsExact(t *testing.T) {
	cfg := DefaultConfig()
	cfg.SegmentAge = 10 * time.Millisecond
	r := newRig(t, cfg)
	mustAppend(t, r.Log, 0, slices.Concat(stamped(0), stamped(10), stamped(11), stamped(21), stamped(22)))
	r.wantSegments(0, 2, 4)
}

func TestJitterUsesItsWholeRangeAndLeavesAnAge(t *testing.T) {
	for jitter, want := range map[time.Duration][]time.Duration{0: {4}, 2: {2, 3, 4}, 9: {1, 2, 3, 4}} {
		w := writer{cfg: Config{SegmentAge: 4, SegmentJitter: jitter}}
		var limits []time.Duration
		for base := range int64(100) {
			limits = append(limits, w.ageLimit(&segment{base: base}))
		}
		slices.Sort(limits)
		if limits = slices.Compact(limits); !slices.Equal(limits, want) {
			t.Errorf("jitter %v: limits %v, want %v", jitter, limits, want)
		}
	}
}

func TestAppendsDescribeTheirOffsets(t *testing.T) {
	r := newRig(t, DefaultConfig())
	want := Appended{First: 0, Last: 1, End: 2, MaxTimestamp: 1000, AppendTime: record.NoTimestamp}
	wantSame(t, "leader", mustAppend(t, r.Log, 0, producerBatchOf(2, "r", 1, 0, 0)), want)
	want.Duplicate = true
	wantSame(t, "retry", mustAppend(t, r.Log, 0, producerBatchOf(2, "r", 1, 0, 0)), want)
	got, err := copyInto(r.Log, placed(5, 0, stamped(8, 7)))
	must.NoError(t, err)
	wantSame(t, "follower", got, Appended{First: 5, Last: 6, End: 7, MaxTimestamp: 8, AppendTime: record.NoTimestamp})
	got, err = copyInto(r.Log, nil)
	must.NoError(t, err)
	wantSame(t, "end after no batches", got.End, 7)
}

func TestOnlyAnEmptyFollowerTakesAStraddlingBatch(t *testing.T) {
	for end, want := range map[int64]error{10: nil, 11: nil, 12: nil, 13: ErrNotContiguous} {
		r := newRig(t, DefaultConfig())
		must.NoError(t, r.Reset(end))
		syncs := r.fs.Syncs
		if _, err := copyInto(r.Log, placed(10, 0, stamped(1, 1, 1))); !errors.Is(err, want) || r.End() != 13 {
			t.Errorf("log at %d: now ends at %d, %v", end, r.End(), err)
		}
		if end == 10 {
			wantSame(t, "syncs for a batch that fits", r.fs.Syncs, syncs)
		}
		if _, err := copyInto(r.Log, placed(12, 0, stamped(1, 1))); want == nil && !errors.Is(err, ErrNotContiguous) {
			t.Errorf("overlap with records: %v", err)
		}
	}
}

func TestRetentionLimitsAreExact(t *testing.T) {
	size := int64(len(stamped(0)))
	for p, want := range map[RetentionPolicy]int{
		{MaxAge: 5000 * time.Millisecond, MaxBytes: -1, UpTo: 3}: 0,
		{MaxAge: 4999 * time.Millisecond, MaxBytes: -1, UpTo: 3}: 1,
		{MaxAge: 0, MaxBytes: -1, UpTo: 3}:                       3,
		{MaxAge: 0, MaxBytes: -1, UpTo: 2}:                       2,
		{MaxAge: -1, MaxBytes: size + 1, UpTo: 3}:                1,
		{MaxAge: -1, MaxBytes: size, UpTo: 3}:                    2,
		{MaxAge: -1, MaxBytes: 0, UpTo: 3}:                       3,
	} {
		r := newRig(t, DefaultConfig())
		r.seal(stamped(0))
		r.seal(stamped(1))
		mustAppend(t, r.Log, 0, stamped(2))
		got, err := r.Retain(t.Context(), p)
		must.NoError(t, err)
		wantSame(t, fmt.Sprintf("%+v", p), got, want)
	}
}

func TestSetStartDoesOnlyWhatIsNeeded(t *testing.T) {
	r := newRig(t, smallConfig()).populate()
	var logged strings.Builder
	r.dir.log = slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug}))
	must.NoError(t, r.SetStart(0))
	wantSame(t, "durable after a start that did not move", r.Durable(), 0)
	for _, start := range []int64{3, 4} {
		must.NoError(t, r.SetStart(start))
		wantSame(t, "deletion logged", strings.Contains(logged.String(), "deleted old segments"), start == 4)
	}
}

func TestTruncatingToTheStartKeepsProducers(t *testing.T) {
	r := newRig(t, smallConfig())
	r.seal(producerBatchOf(1, "r", 1, 0, 0), stamped(1))
	must.NoError(t, errors.Join(r.SetStart(1), r.Truncate(1)))
	wantSame(t, "retry recognized", mustAppend(t, r.Log, 0, producerBatchOf(1, "r", 1, 0, 0)).Duplicate, true)
}

func TestNamesOfDeletedDirectoriesFit(t *testing.T) {
	name := filepath.Base(GoneName("/data/" + strings.Repeat("t", 249) + "-0"))
	if len(name) != maxName || !isGone(name) {
		t.Errorf("%d bytes: %s", len(name), name)
	}
}

// An append adds its index entries, then publishes its size, and then its end.
func TestTimeLookupIgnoresAnUnpublishedAppend(t *testing.T) {
	r, _ := sparseLog(t)
	r.pub.end.Store(19)
	wantSame(t, "time 11", fmt.Sprint(r.OffsetForTime(11)), noRecordForTime)
	last, _, err := r.segment(0).offsets.lastEntry()
	must.NoError(t, err)
	_, e, err := r.segment(0).lookup(int64(last.Position), func(logfile.IndexEntry) bool { return false })
	if err != nil || e.Position >= last.Position {
		t.Errorf("with %d bytes published: entry %+v, %v", last.Position, e, err)
	}
}

func TestBatchesOfOneAppendShareAWrite(t *testing.T) {
	r := newRig(t, DefaultConfig())
	var calls strings.Builder
	r.fs.Trace = &calls
	mustAppend(t, r.Log, 0, slices.Repeat(stamped(1), 3))
	wantSame(t, "writes", strings.Count(calls.String(), "write "), 1)
}
