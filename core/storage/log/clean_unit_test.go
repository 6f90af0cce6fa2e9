package log

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// keyed returns a batch with one record per key, each with name as its value.
func keyed(name string, keys ...string) record.Batch {
	b := record.NewBuilder()
	for _, k := range keys {
		b.Add(1000, []byte(k), []byte(name))
	}
	return b.Bytes()
}

// contents returns each record as "key=value", by offset.
func contents(t *testing.T, l *Log) map[int64]string {
	t.Helper()
	all := map[int64]string{}
	for at := l.Start(); at < l.End(); {
		b, err := l.Read(at, l.End(), 1000, true)
		if err != nil || len(b) == 0 {
			t.Fatalf("read at %d: %d bytes, %v", at, len(b), err)
		}
		for batch := range record.Split(b) {
			for r, err := range batch.Records(record.DefaultDecompressLimits()) {
				if err != nil {
					t.Fatal(err)
				}
				all[r.Offset] = fmt.Sprintf("%s=%s", r.Key, r.Value)
			}
			at = batch.LastOffset() + 1
		}
	}
	return all
}

func everything(l *Log) CleanPolicy {
	return CleanPolicy{UpTo: l.End(), DeleteRetention: time.Hour, MapBytes: 1 << 20}
}

func mustClean(t *testing.T, l *Log, p CleanPolicy) CleanStats {
	t.Helper()
	stats, err := l.Clean(t.Context(), p)
	if err != nil {
		t.Fatal(err)
	}
	return stats
}

func TestCleanGroups(t *testing.T) {
	l := open(t, t.TempDir(), smallConfig())
	round := func() (before, after int) {
		for i := range 40 {
			mustAppend(t, l, 0, keyed(strings.Repeat("v", 100), fmt.Sprint(i%4)))
		}
		before = len(l.pub.view.Load().segments)
		stats := mustClean(t, l, everything(l))
		if stats.Segments == 0 || stats.RecordsKept >= stats.RecordsRead {
			t.Errorf("got %+v, want segments replaced and records removed", stats)
		}
		for _, s := range l.pub.view.Load().segments {
			if s.size.Load() > l.writer.cfg.SegmentBytes {
				t.Errorf("segment at %d has %d bytes", s.base, s.size.Load())
			}
		}
		return before, len(l.pub.view.Load().segments)
	}
	round() // leaves small segments, which the next round merges
	if before, after := round(); after >= before {
		t.Errorf("got %d segments, want fewer than %d", after, before)
	}
	if d, err := l.Dirt(everything(l)); err != nil || d.DirtyBytes != 0 || d.CleanBytes == 0 {
		t.Errorf("after a compaction: %+v, %v", d, err)
	}
	if again := mustClean(t, l, everything(l)); again.Segments != 0 {
		t.Errorf("compacted again without anything new: %+v", again)
	}
}

// A group's offsets must fit into an index entry.
func TestCleanKeepsOffsetRange(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, smallConfig())
	if err := l.Reset(0); err != nil {
		t.Fatal(err)
	}
	for _, at := range []int64{0, 1, math.MaxInt32 - 1, math.MaxInt32, math.MaxInt32 + 1, 2 * math.MaxInt32} {
		b := keyed("v", "a")
		b.SetBaseOffset(at)
		b.SetLeaderEpoch(0)
		if _, err := copyInto(l, b); err != nil {
			t.Fatal(err)
		}
		l.writer.mu.Lock()
		err := l.writer.roll()
		l.writer.mu.Unlock()
		if err != nil {
			t.Fatal(err)
		}
	}
	mustClean(t, l, everything(l))
	for _, s := range l.pub.view.Load().segments {
		if e, ok, err := s.offsets.lastEntry(); err != nil || ok && int64(e.Relative) > math.MaxInt32 {
			t.Errorf("segment at %d: %+v, %v", s.base, e, err)
		}
	}
	if got := contents(t, l); len(got) != 1 || got[2*math.MaxInt32] != "a=v" {
		t.Errorf("unexpected records after compaction: %v", got)
	}
	end := l.End()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if l = open(t, dir, smallConfig()); l.End() != end {
		t.Errorf("after reopening, the log ends at %d instead of %d", l.End(), end)
	}
}

// Aborted records are removed and supersede nothing. Committed records are compacted normally. Records are kept while
// their transaction is open or its marker may still be lost.
func TestCleanTransactions(t *testing.T) {
	data := func(id int64, sequence int32, name string, keys ...string) record.Batch {
		b := record.NewBuilder()
		b.SetProducer(id, 0, sequence)
		b.SetTransactional()
		for _, k := range keys {
			b.Add(1000, []byte(k), []byte(name))
		}
		return b.Bytes()
	}
	marker := func(id int64, commit byte) record.Batch {
		b := record.NewBuilder()
		b.SetProducer(id, 0, -1)
		b.SetTransactional()
		b.SetControl()
		b.Add(1000, []byte{0, 0, 0, commit}, []byte{0, 0, 0, 0, 0, 0})
		return b.Bytes()
	}
	cfg := smallConfig()
	cfg.SegmentBytes = 1 // one batch per segment
	dir := t.TempDir()
	l := open(t, dir, cfg)
	mustAppend(t, l, 0, keyed("old", "a", "b", "c", "d"))              // 0 to 3
	mustAppend(t, l, 0, data(1, 0, "aborted", "a"))                    // 4
	mustAppend(t, l, 0, data(2, 0, "committed", "b"))                  // 5
	mustAppend(t, l, 0, marker(1, 0))                                  // 6
	mustAppend(t, l, 0, marker(2, 1))                                  // 7
	late := mustAppend(t, l, 0, data(3, 0, "late", "c")).First         // 8
	markerAt := mustAppend(t, l, 0, marker(3, 0)).First                // 9
	undecided := mustAppend(t, l, 0, data(4, 0, "undecided", "d")).End // 10
	mustAppend(t, l, 0, keyed("new", "x"))
	mustAppend(t, l, 0, keyed("new", "y"))

	p := everything(l)
	p.UpTo = markerAt // producer 3's marker may still be truncated and replaced by a different one
	mustClean(t, l, p)
	got := contents(t, l)
	for offset, want := range map[int64]string{0: "a=old", 1: "", 2: "c=old", 3: "d=old", 4: "", 5: "b=committed", late: "c=late"} {
		if got[offset] != want {
			t.Errorf("offset %d: %q, want %q", offset, got[offset], want)
		}
	}
	mustAppend(t, l, 0, keyed("new", "z"))
	mustClean(t, l, everything(l))
	got = contents(t, l)
	if got[late] != "" || got[2] != "c=old" || got[3] != "d=old" || got[undecided-1] != "d=undecided" {
		t.Errorf("unexpected records after compaction: %v", got)
	}
	m := <-l.maintainer
	l.giveBack(m)
	if m.syncer.checkpoint.Clean > undecided-1 {
		t.Errorf("compacted to %d, beyond the open transaction at %d", m.syncer.checkpoint.Clean, undecided-1)
	}
	for _, when := range []string{"after the compaction", "after a restart"} {
		aborted, err := l.AbortedTransactions(0, l.End())
		if err != nil || len(aborted) != 2 || aborted[0].ProducerID != 1 || aborted[1].ProducerID != 3 || l.LastStable(l.End()) != undecided-1 {
			t.Errorf("%s: aborted %+v, last stable %d, %v", when, aborted, l.LastStable(l.End()), err)
		}
		l = open(t, dir, cfg)
	}
}

// Readers that run during compactions, with fewer open files than segments, see whole batches in order and every record
// that must survive.
//
//test:omit portable mutate
func TestReadsDuringCompaction(t *testing.T) {
	cfg := smallConfig()
	l := open(t, t.TempDir(), cfg, WithFiles(filecache.New(4)))
	var stop atomic.Bool
	var wg sync.WaitGroup
	for range 3 {
		wg.Go(func() {
			for !stop.Load() {
				next := l.Start()
				for end := l.End(); next < end && !t.Failed(); {
					span, err := l.Span(next, end, 700, true)
					if err != nil {
						t.Errorf("span at %d: %v", next, err)
						return
					}
					if span == nil && end < l.ActiveBase() {
						break // newer records have replaced all those before end
					}
					b := make([]byte, span.Size())
					if _, err := span.ReadAt(b, 0); err != nil {
						t.Errorf("read at %d: %v", next, err)
					}
					span.Release()
					for batch, err := range record.Split(b) {
						if err != nil || !batch.CheckCRC() || batch.LastOffset() < next {
							t.Errorf("at %d: batch %d to %d, %v", next, batch.BaseOffset(), batch.LastOffset(), err)
							return
						}
						next = batch.LastOffset() + 1
					}
				}
			}
		})
	}
	for i := range 250 {
		mustAppend(t, l, 0, keyed(fmt.Sprint(i), fmt.Sprint(i%7), fmt.Sprint(i%5)))
		if i%50 == 49 {
			mustClean(t, l, everything(l))
		}
	}
	stop.Store(true)
	wg.Wait()
	latest := map[string]string{}
	for _, kv := range contents(t, l) {
		key, _, _ := strings.Cut(kv, "=")
		latest[key] = kv
	}
	if len(latest) != 7 {
		t.Errorf("got keys %v, want 7 keys", latest)
	}
}

// openFS counts open segment files, including unlinked ones.
type openFS struct {
	*disktest.FS
	open, most int
	last       int // open files when the last compacted segment was created
	closing    func()
}

type openFile struct {
	disk.File
	fs   *openFS
	name string
}

func (f *openFS) OpenFile(name string, flag int) (disk.File, error) {
	file, err := f.FS.OpenFile(name, flag)
	if err != nil || !strings.Contains(name, logfile.LogSuffix) {
		return file, err
	}
	f.open++
	f.most = max(f.most, f.open)
	if strings.HasSuffix(name, logfile.CleanedSuffix) {
		f.last = f.open
	}
	return openFile{file, f, name}, nil
}

func (f openFile) Close() error {
	f.fs.open--
	if f.fs.closing != nil && strings.HasSuffix(f.name, logfile.LogSuffix) {
		f.fs.closing()
	}
	return f.File.Close()
}

// A replaced segment is closed immediately; otherwise it would occupy disk space until the whole log is compacted.
// Segments are held open only while they are read.
func TestCleanHoldsFewFiles(t *testing.T) {
	for name, limit := range map[string]int{"few may be open": 4, "all may be open": 1000} {
		t.Run(name, func(t *testing.T) {
			fsys := &openFS{FS: disktest.New()}
			l := open(t, "/t-0", smallConfig(), WithFS(fsys), WithFiles(filecache.New(limit)))
			for i := range 60 {
				mustAppend(t, l, 0, keyed(strings.Repeat("v", 100), fmt.Sprint(i%4)))
			}
			mustSync(t, l)
			fsys.most = 0
			if limit > 4 { // otherwise the cache also closes files to make room
				fsys.closing = func() {
					if len(l.maintainer) == 0 {
						t.Error("disk space was freed while the maintainer was borrowed, which blocks checkpoints")
					}
				}
			}
			if stats := mustClean(t, l, everything(l)); stats.Segments < 10 {
				t.Fatalf("got %+v, want at least 10 segments replaced", stats)
			}
			if fsys.most > limit+2 { // one is held, and one is opened before another is closed
				t.Errorf("%d files were open at a time, want about %d at most", fsys.most, limit)
			}
			if fsys.last > 4 { // the last group, its replacement and the active segment
				t.Errorf("%d files were open when all but the last group had been replaced", fsys.last)
			}
		})
	}
}

// Deleting a segment while a compaction reads it ends the compaction. The unlinked file cannot be reopened, but that
// must not be reported as corruption.
func TestDeletedWhileCompacted(t *testing.T) {
	fsys := &renameFS{FS: disktest.New(), suffix: logfile.LogSuffix + logfile.DeletedSuffix}
	l := open(t, "/t-0", DefaultConfig(), WithFS(fsys), WithFiles(filecache.New(1)))
	for range 2 {
		mustAppend(t, l, 0, keyed(strings.Repeat("v", throttleBytes), "a"))
	}
	mustRoll(t, l)
	mustAppend(t, l, 0, keyed("v", "a"))
	renamed, compacted, deleted := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	fsys.then = func() {
		close(renamed)
		<-compacted
	}
	p := everything(l)
	p.Throttle = func(context.Context, int) error {
		go func() { deleted <- l.SetStart(2) }()
		<-renamed
		_, err := l.Read(2, 3, 1, true) // closes the other file
		return err
	}
	if stats, err := l.Clean(t.Context(), p); err != nil || stats.Segments != 0 {
		t.Errorf("Clean = %+v, %v; want no segments replaced", stats, err)
	}
	close(compacted)
	if err := <-deleted; err != nil || l.Start() != 2 {
		t.Errorf("the log starts at %d, %v", l.Start(), err)
	}
}

// If the disk has no space for a new segment, the old one stays, and the log remains usable.
func TestCleanWithoutSpace(t *testing.T) {
	fsys := disktest.New()
	l, err := Open("/t", smallConfig(), slog.New(slog.DiscardHandler), WithFS(fsys))
	if err != nil {
		t.Fatal(err)
	}
	for i := range 30 {
		if i == 3 {
			mustAppend(t, l, 0, txnBatchOf(1, "t", 8, 0, 0))
			mustAppend(t, l, 0, abortOf(8, 0, 0))
		}
		mustAppend(t, l, 0, keyed("v", "a", fmt.Sprint(i)))
	}
	want := contents(t, l)
	for _, suffix := range []string{logfile.TxnIndexSuffix + logfile.CleanedSuffix, logfile.LogSuffix + logfile.CleanedSuffix} {
		fsys.Fail = func(op, name string) error {
			if op == "write" && strings.HasSuffix(name, suffix) {
				return syscall.ENOSPC
			}
			return nil
		}
		if _, err := l.Clean(t.Context(), everything(l)); !errors.Is(err, syscall.ENOSPC) || l.Err() != nil {
			t.Fatalf("%s: got %v, log %v", suffix, err, l.Err())
		}
		got := contents(t, l)
		for offset, r := range want {
			if got[offset] != r && (r != "a=v" || l.pub.view.Load().covering(offset) == 0) {
				t.Errorf("%s: %s at offset %d is gone", suffix, r, offset)
			}
		}
	}
	names, _ := fsys.ReadDir("/t")
	for _, name := range names {
		if strings.HasSuffix(name, logfile.CleanedSuffix) {
			t.Errorf("left behind: %s", name)
		}
	}
	fsys.Fail = nil
	if stats := mustClean(t, l, everything(l)); stats.Segments == 0 {
		t.Error("nothing was compacted afterwards")
	}
}

// Close does not wait for a throttled compaction.
func TestCloseInterruptsClean(t *testing.T) {
	l := open(t, t.TempDir(), DefaultConfig())
	for i := range 3 {
		mustAppend(t, l, 0, keyed(strings.Repeat("v", throttleBytes+i), "a"))
		l.writer.mu.Lock()
		err := l.writer.roll()
		l.writer.mu.Unlock()
		if err != nil {
			t.Fatal(err)
		}
	}
	waiting, done := make(chan struct{}, 100), make(chan error)
	p := everything(l)
	p.Throttle = func(ctx context.Context, _ int) error {
		waiting <- struct{}{}
		<-ctx.Done()
		return ctx.Err()
	}
	go func() {
		_, err := l.Clean(t.Context(), p)
		done <- err
	}()
	<-waiting
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if err := <-done; !errors.Is(err, ErrClosed) {
		t.Errorf("got %v, want ErrClosed", err)
	}
}

// No CRC covers base offsets. A corrupt one in a cleanly closed log is rejected and does not make the next roll fail.
func TestDamagedBaseOffsetIsRefused(t *testing.T) {
	dir := t.TempDir()
	cfg := DefaultConfig()
	l := open(t, dir, cfg)
	for range 3 {
		mustAppend(t, l, 0, batchOf(1, "r", 1))
	}
	name := l.pub.view.Load().active().name()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	middle := record.Batch(b[len(b)/3:])
	middle.SetBaseOffset(1 << 40)
	if err := os.WriteFile(name, b, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = Open(dir, cfg, slog.New(slog.DiscardHandler))
	if _, ok := errors.AsType[*CorruptError](err); !ok {
		t.Errorf("got %v, want a CorruptError", err)
	}
}

// An offset gap is accepted only from a leader, and is recorded for recovery before it reaches a segment.
func TestFollowerAcceptsGaps(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, smallConfig())
	at := func(offset int64) record.Batch {
		b := keyed("v", "a")
		b.SetBaseOffset(offset)
		b.SetLeaderEpoch(0)
		return b
	}
	for _, offset := range []int64{0, 1, 7} {
		if _, err := copyInto(l, at(offset)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := copyInto(l, at(7)); !errors.Is(err, ErrNotContiguous) {
		t.Errorf("repeated batch: got %v, want ErrNotContiguous", err)
	}
	mustSync(t, l)
	l = open(t, dir, smallConfig()) // reopen without closing
	if got := contents(t, l); len(got) != 3 || l.End() != 8 {
		t.Errorf("got records %v and end %d, want 3 records and end 8", got, l.End())
	}
	if err := l.Truncate(5); err != nil || l.End() != 2 {
		t.Errorf("truncated within the gap: end %d, %v", l.End(), err)
	}
	mustAppend(t, l, 1, keyed("v", "b"))
	if got := contents(t, l); got[2] != "b=v" || len(got) != 3 {
		t.Errorf("got records %v, want 3 with b=v at offset 2", got)
	}
}

// renameFS calls then after a rename to a name that ends with suffix.
type renameFS struct {
	*disktest.FS
	suffix string
	then   func()
}

func (f *renameFS) Rename(from, to string) error {
	err := f.FS.Rename(from, to)
	if f.then != nil && strings.HasSuffix(to, f.suffix) {
		f.then()
	}
	return err
}
