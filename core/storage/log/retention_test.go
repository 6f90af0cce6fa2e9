package log

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

func TestRetain(t *testing.T) {
	const n = 40
	const never = -1
	first := func(*Log, []int64) int64 { return 0 }
	active := func(_ *Log, bases []int64) int64 { return bases[len(bases)-1] }
	end := func(l *Log, _ []int64) int64 { return l.End() }
	tests := []struct {
		name      string
		policy    RetentionPolicy
		wantStart func(l *Log, bases []int64) int64
	}{
		{"nothing without limits", RetentionPolicy{UpTo: n, MaxAge: never, MaxBytes: never}, first},
		{"by bytes, no less than the limit remains", RetentionPolicy{UpTo: n, MaxAge: never, MaxBytes: 1000}, func(_ *Log, bases []int64) int64 { return bases[len(bases)-2] }},
		{"by bytes, log smaller than the limit", RetentionPolicy{UpTo: n, MaxAge: never, MaxBytes: 1 << 20}, first},
		{"MaxBytes 1 keeps the active segment", RetentionPolicy{UpTo: n, MaxAge: never, MaxBytes: 1}, active},
		{"MaxBytes 0", RetentionPolicy{UpTo: n, MaxAge: never, MaxBytes: 0}, end},
		{"MaxBytes 0, but not above the high watermark", RetentionPolicy{UpTo: n - 1, MaxAge: never, MaxBytes: 0}, active},
		{"by bytes, not above the high watermark", RetentionPolicy{UpTo: 10, MaxAge: never, MaxBytes: 1}, func(_ *Log, bases []int64) int64 { return bases[1] }},
		{"by age, including a fully expired active segment", RetentionPolicy{UpTo: n, MaxAge: time.Hour, MaxBytes: never}, end},
		{"by age, nothing expired", RetentionPolicy{UpTo: n, MaxAge: 1000 * time.Hour, MaxBytes: never}, first},
		{"exactly MaxAge old", RetentionPolicy{UpTo: n, MaxAge: 2 * time.Hour, MaxBytes: never}, first},
		{"MaxAge 1ms", RetentionPolicy{UpTo: n, MaxAge: time.Millisecond, MaxBytes: never}, end},
		{"MaxAge 0", RetentionPolicy{UpTo: n, MaxAge: 0, MaxBytes: never}, end},
		{"MaxAge 0, but not above the high watermark", RetentionPolicy{UpTo: n - 1, MaxAge: 0, MaxBytes: never}, active},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			now := time.UnixMilli(1_000_000_000)
			l := open(t, dir, smallConfig(), WithClock(func() time.Time { return now }))
			for range n {
				mustAppend(t, l, 0, batchOf(1, "r", now.UnixMilli()))
			}
			var bases []int64
			for _, s := range l.pub.view.Load().segments {
				bases = append(bases, s.base)
			}
			now = now.Add(2 * time.Hour)
			deleted, err := l.Retain(t.Context(), tt.policy)
			if err != nil {
				t.Fatal(err)
			}
			if want := tt.wantStart(l, bases); l.Start() != want {
				t.Errorf("start is %d, want %d (segments at %v)", l.Start(), want, bases)
			}
			files, _ := filepath.Glob(filepath.Join(dir, "*.log"))
			if len(files) != len(l.pub.view.Load().segments) || deleted > 0 && len(bases)+1 < len(files)+deleted {
				t.Errorf("%d files, %d deleted, %d segments before", len(files), deleted, len(bases))
			}
			start := l.Start()
			l = open(t, dir, smallConfig())
			if l.Start() != start || l.End() != n {
				t.Errorf("after open: start %d end %d, want %d and %d", l.Start(), l.End(), start, n)
			}
		})
	}
}

// Records without a timestamp and segments emptied by compaction do not block retention forever.
func TestRetentionWithoutTimestamps(t *testing.T) {
	now := time.UnixMilli(1e12)
	l := open(t, t.TempDir(), smallConfig(), WithClock(func() time.Time { return now }))
	retain := func(when string, want int64) {
		t.Helper()
		if _, err := l.Retain(t.Context(), RetentionPolicy{MaxAge: 5 * time.Hour, MaxBytes: -1, UpTo: l.End()}); err != nil || l.Start() != want {
			t.Errorf("%s: the log starts at %d, want %d (%v)", when, l.Start(), want, err)
		}
	}
	mustAppend(t, l, 0, keyedAt(now, "old", "a"))
	mustRoll(t, l)
	now = now.Add(time.Hour)
	mustAppend(t, l, 0, keyedAt(now, "new", "a"))
	mustRoll(t, l)
	l.writer.cfg.SegmentBytes = 1 // nothing is merged
	mustClean(t, l, everything(l))
	l.writer.cfg.SegmentBytes = smallConfig().SegmentBytes
	now = now.Add(270 * time.Minute)
	retain("no record is left in the first segment", 1)
	for range 2 {
		mustAppend(t, l, 0, keyedAt(time.UnixMilli(record.NoTimestamp), "timeless", "b"))
		now = now.Add(4 * time.Hour)
	}
	retain("the last record is young", 2)
	now = now.Add(2 * time.Hour)
	retain("the last record has expired", 4)
}

func TestShortenedSegmentDoesNotExpireEarly(t *testing.T) {
	began := time.UnixMilli(1e12)
	dir, now := t.TempDir(), began
	clock := WithClock(func() time.Time { return now })
	l := open(t, dir, smallConfig(), clock)
	first := keyedAt(began, "old", "a")
	mustAppend(t, l, 0, first)
	mustAppend(t, l, 0, keyedAt(began.Add(4*time.Minute), "young", "a"))
	mustRoll(t, l)
	mustAppend(t, l, 0, keyedAt(began.Add(5*time.Minute), "next", "a"))
	err := errors.Join(l.Close(), os.Truncate(filepath.Join(dir, segmentName(0)), int64(len(first))))
	now = began.Add(8 * time.Minute)
	if l = open(t, dir, smallConfig(), clock, WithTolerance(Tolerance{})); err != nil || len(l.Damage()) != 1 {
		t.Fatalf("got the damage %v, %v", l.Damage(), err)
	}
	for _, want := range []int64{0, 3} {
		if _, err := l.Retain(t.Context(), RetentionPolicy{MaxAge: 5 * time.Minute, MaxBytes: -1, UpTo: l.End()}); err != nil || l.Start() != want {
			t.Errorf("after %v, the log starts at %d, want %d (%v)", now.Sub(began), l.Start(), want, err)
		}
		now = now.Add(3 * time.Minute)
	}
}

func TestSetStart(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, smallConfig())
	for range 20 {
		mustAppend(t, l, 0, batchOf(3, "r", 1))
	}
	for _, step := range []struct {
		to, want int64
		err      error
	}{{31, 31, nil}, {5, 31, nil}, {61, 31, ErrOffsetOutOfRange}, {60, 60, nil}} {
		if err := l.SetStart(step.to); !errors.Is(err, step.err) || l.Start() != step.want {
			t.Fatalf("to %d: got %v and start %d, want %v and %d", step.to, err, l.Start(), step.err, step.want)
		}
		if _, err := l.Read(step.want-1, 60, 100, true); !errors.Is(err, ErrOffsetOutOfRange) {
			t.Errorf("read before the start: got %v, want ErrOffsetOutOfRange", err)
		}
	}
	if l = open(t, dir, smallConfig()); l.Start() != 60 || l.End() != 60 {
		t.Errorf("after open: %d to %d", l.Start(), l.End())
	}
}

// The producer's only batch is below the start offset, and the first remaining segment was created after the start
// moved. Its snapshot is the only trace of the producer and is not on disk yet.
func producerBeforeStart(t *testing.T, fsys disk.FS) *Log {
	l := open(t, "/t-0", smallConfig(), WithFS(fsys))
	mustAppend(t, l, 0, producerBatchOf(3, "r", 7, 0, 0))
	mustSync(t, l)
	if err := l.MoveStart(3); err != nil {
		t.Fatal(err)
	}
	l.writer.mu.Lock()
	err := l.writer.roll()
	l.writer.mu.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// TestProducersOutliveTheirSegments cuts the power after RemoveBelowStart.
func TestProducersOutliveTheirSegments(t *testing.T) {
	for seed := range uint64(20) {
		fsys := disktest.New()
		if err := producerBeforeStart(t, fsys).RemoveBelowStart(t.Context()); err != nil {
			t.Fatal(err)
		}
		fsys.Crash(rand.New(rand.NewPCG(seed, 5)))
		l := open(t, "/t-0", smallConfig(), WithFS(fsys))
		if ps := l.Producers(); l.Start() != 3 || len(ps) != 1 || ps[0].ID != 7 {
			t.Fatalf("seed %d: the log starts at %d, producers %+v", seed, l.Start(), ps)
		}
	}
}

// deletions lists the ways to delete old segments from a log that has some below offset 20.
var deletions = map[string]func(l *Log) error{
	"Retain": func(l *Log) error {
		_, err := l.Retain(context.Background(), RetentionPolicy{MaxAge: -1, MaxBytes: 1, UpTo: l.End()})
		return err
	},
	"SetStart": func(l *Log) error { return l.SetStart(20) },
	"RemoveBelowStart": func(l *Log) error {
		return cmp.Or(l.MoveStart(20), l.RemoveBelowStart(context.Background()))
	},
}

// A commit log checkpoint waits for the log's lock, and appends to all logs may wait for the checkpoint, so no lock is
// held while the disk frees space.
func TestDeletionLocksNothing(t *testing.T) {
	for name, deletion := range deletions {
		t.Run(name, func(t *testing.T) {
			fsys := disktest.New()
			l := open(t, "/t-0", smallConfig(), WithFS(fsys))
			for range 30 {
				mustAppend(t, l, 0, batchOf(1, "r", 1))
			}
			removed := 0
			fsys.Fail = func(op, name string) error {
				if op != "remove" || !strings.Contains(name, logfile.LogSuffix) {
					return nil
				}
				removed++
				if len(l.maintainer) == 0 {
					t.Errorf("%s was removed while the maintainer was borrowed", name)
				}
				return nil
			}
			if err := deletion(l); err != nil || removed == 0 {
				t.Errorf("%d files were removed, %v", removed, err)
			}
		})
	}
}

// TestInterruptedDeletion cuts the power at every call during a deletion. The log keeps all required records and leaves
// no orphaned files.
//
//test:omit race:gate
func TestInterruptedDeletion(t *testing.T) {
	for name, deletion := range deletions {
		for budget, done := 0, false; !done; budget++ {
			for seed := range uint64(10) {
				fsys := disktest.New()
				l := open(t, "/t-0", smallConfig(), WithFS(fsys))
				for range 30 {
					mustAppend(t, l, 0, batchOf(1, "r", 1))
				}
				mustSync(t, l)
				fsys.Budget = budget
				err := deletion(l)
				done = err == nil
				if err != nil && !errors.Is(err, disktest.ErrPower) {
					t.Fatal(err)
				}
				start := l.Start()
				fsys.Crash(rand.New(rand.NewPCG(seed, 5)))
				l = open(t, "/t-0", smallConfig(), WithFS(fsys))
				if l.Start() < start || l.End() != 30 || len(offsets(t, l)) != int(30-l.Start()) {
					t.Fatalf("%s cut at call %d, seed %d: records %d to %d, start before the crash was %d", name, budget, seed, l.Start(), l.End(), start)
				}
				bases := map[string]bool{}
				for _, s := range l.pub.view.Load().segments {
					bases[fmt.Sprintf("%020d", s.base)] = true
				}
				names, err := fsys.ReadDir("/t-0")
				if err != nil {
					t.Fatal(err)
				}
				for _, file := range names {
					if base, _, _ := strings.Cut(file, "."); len(base) == 20 && !bases[base] || strings.HasSuffix(file, logfile.DeletedSuffix) {
						t.Fatalf("%s cut at call %d, seed %d: %s is left", name, budget, seed, file)
					}
				}
			}
		}
	}
}

// TestInterruptedReset cuts the power at every call during a Reset. The log may be unchanged, empty or in between, but
// never has records whose producers it has forgotten.
//
//test:omit race:gate
func TestInterruptedReset(t *testing.T) {
	for budget, done := 0, false; !done; budget++ {
		for seed := range uint64(20) {
			fsys := disktest.New()
			l := producerBeforeStart(t, fsys)
			for range 4 { // some of these may survive the power cut
				mustAppend(t, l, 0, batchOf(2, "r", 1))
			}
			fsys.Budget = budget
			err := l.Reset(100)
			done = err == nil
			if err != nil && !errors.Is(err, disktest.ErrPower) {
				t.Fatal(err)
			}
			fsys.Crash(rand.New(rand.NewPCG(seed, 5)))
			fsys.Budget = -1
			l = open(t, "/t-0", smallConfig(), WithFS(fsys))
			if n := len(l.Producers()); n == 0 && l.Size() > 0 || done && (n > 0 || l.Start() != 100) {
				t.Fatalf("cut at call %d, seed %d: %d producers, records %d to %d", budget, seed, n, l.Start(), l.End())
			}
		}
	}
}

func TestOffsetForTime(t *testing.T) {
	l := open(t, t.TempDir(), smallConfig())
	for i := range int64(30) {
		b := record.NewBuilder()
		b.Add(1000+10*i, nil, []byte("a"))
		b.Add(1005+10*i, nil, []byte("b"))
		mustAppend(t, l, int32(i/10), b.Bytes())
	}
	tests := []struct {
		ts, offset, timestamp int64
		found                 bool
	}{
		{0, 0, 1000, true}, {1000, 0, 1000, true}, {1001, 1, 1005, true}, {1143, 29, 1145, true}, {1295, 59, 1295, true}, {1296, -1, -1, false},
	}
	for _, tt := range tests {
		offset, timestamp, epoch, found, err := l.OffsetForTime(tt.ts)
		if err != nil || offset != tt.offset || timestamp != tt.timestamp || found != tt.found || found && epoch != int32(offset/20) {
			t.Errorf("%d: got %d, %d, epoch %d, %v, %v; want %d, %d, %v", tt.ts, offset, timestamp, epoch, found, err, tt.offset, tt.timestamp, tt.found)
		}
	}
	if offset, timestamp, _, found, err := l.MaxTimestamp(); offset != 59 || timestamp != 1295 || !found || err != nil {
		t.Errorf("max: got %d, %d, %v, %v", offset, timestamp, found, err)
	}
}

func TestLogAppendTime(t *testing.T) {
	cfg := smallConfig()
	cfg.LogAppendTime = true
	l := open(t, t.TempDir(), cfg, WithClock(func() time.Time { return time.UnixMilli(77) }))
	if a := mustAppend(t, l, 0, batchOf(2, "r", 5)); a.MaxTimestamp != 77 {
		t.Errorf("got %+v", a)
	}
	b, err := l.Read(0, 2, 1000, true)
	if err != nil || record.Validate(b, record.Limits{}) != nil {
		t.Fatal(err, record.Validate(b, record.Limits{}))
	}
	for r, err := range record.Batch(b).Records(record.DefaultDecompressLimits()) {
		if err != nil || r.Timestamp != 77 {
			t.Errorf("got %+v, %v", r, err)
		}
	}
}

func TestDelete(t *testing.T) {
	data := t.TempDir()
	dir := filepath.Join(data, "t-0")
	l := open(t, dir, smallConfig())
	mustAppend(t, l, 0, batchOf(1, "r", 1))
	if err := l.Delete(); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(filepath.Join(data, "t-0.????????????????????????????????-delete", "*"+logfile.LogSuffix)); len(left) != 1 {
		t.Errorf("segments awaiting removal: got %v, want one", left)
	}
	if _, err := os.Stat(dir); !isNotExist(err) {
		t.Errorf("the directory still exists: %v", err)
	}
	if _, err := l.Read(0, 1, 1, true); !errors.Is(err, ErrClosed) {
		t.Errorf("read: got %v, want ErrClosed", err)
	}
	again := open(t, dir, smallConfig())
	if err := again.Close(); err != nil || again.End() != 0 {
		t.Errorf("recreated: end %d, %v", again.End(), err)
	}
	if err := RemoveDeleted(t.Context(), disk.OS{}, data); err != nil {
		t.Fatal(err)
	}
	if left, _ := filepath.Glob(data + "/*"); !slices.Equal(left, []string{dir}) {
		t.Errorf("got directories %v, want only the recreated log", left)
	}
	if name := filepath.Base(GoneName("/x/" + strings.Repeat("a", 249) + "-0")); len(name) != 255 || !isGone(name) {
		t.Errorf("%q has %d bytes", name, len(name))
	}
}

func TestTopicID(t *testing.T) {
	dir := t.TempDir()
	id := [16]byte{0xfb, 2, 3}
	l := open(t, dir, smallConfig(), WithTopicID(id))
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if got, ok, err := ReadTopicID(dir); got != id || !ok || err != nil {
		t.Errorf("got %x, %v, %v", got, ok, err)
	}
	if b, err := os.ReadFile(filepath.Join(dir, logfile.MetadataFile)); string(b) != "version: 0\ntopic_id: -wIDAAAAAAAAAAAAAAAAAA" {
		t.Errorf("got %q, %v", b, err)
	}
	if _, err := Open(dir, smallConfig(), l.dir.log, WithTopicID([16]byte{9})); !errors.Is(err, ErrTopicID) {
		t.Errorf("got %v, want ErrTopicID", err)
	}
}

func TestCleanCloseIsNotScanned(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, smallConfig())
	for i := range 20 {
		mustAppend(t, l, 0, batchOf(1, "r", int64(i)))
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	l, err := Open(dir, smallConfig(), textLogger(&text))
	if err != nil {
		t.Fatal(err)
	}
	if text.Len() > 0 {
		t.Errorf("a clean log was scanned: %s", &text)
	}
	if _, ts, _, _, _ := l.MaxTimestamp(); ts != 19 {
		t.Errorf("max timestamp is %d, want 19", ts)
	}
	// A marker that a power cut brought back must not be trusted.
	marker, err := os.ReadFile(filepath.Join(dir, logfile.CleanFile))
	if err != nil {
		t.Fatal(err)
	}
	mustAppend(t, l, 0, batchOf(1, "r", 30))
	if err := os.WriteFile(filepath.Join(dir, logfile.CleanFile), marker, 0o600); err != nil {
		t.Fatal(err)
	}
	if l, err = Open(dir, smallConfig(), textLogger(&text)); err != nil || l.End() != 21 || !strings.Contains(text.String(), "scanned") {
		t.Errorf("got %v, end %d, log %q", err, l.End(), &text)
	}
}
