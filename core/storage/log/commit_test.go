package log

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/core/storage/wal/ring"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
)

// committed is a set of logs that share a commit log.
type committed struct {
	c      *wal.Committer
	cfg    wal.CommitConfig
	logs   []*Log
	points []wal.Point // where the recovery of each log began
}

// openCommitted opens n logs under /data.
func openCommitted(t testing.TB, fsys disk.FS, n int, change func(*wal.CommitConfig), opts ...Option) *committed {
	t.Helper()
	w, err := tryCommitted(fsys, n, change, opts...)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func tryCommitted(fsys disk.FS, n int, change func(*wal.CommitConfig), opts ...Option) (*committed, error) {
	cfg := wal.DefaultCommitConfig()
	cfg.DataDir = "/data"
	cfg.Dir, cfg.SegmentBytes, cfg.SizeBytes = "/data/wal", 64<<10, 256<<10
	if change != nil {
		change(&cfg)
	}
	dir := func(partition int32) string { return fmt.Sprintf("/data/t-%d", partition) }
	c, err := wal.OpenCommitter(cfg, Directories(func(o wal.Owner) (string, bool) { return dir(o.Partition), true }), slog.New(slog.DiscardHandler), wal.WithCommitFS(fsys))
	if err != nil {
		return nil, err
	}
	w := &committed{c: c, cfg: cfg}
	for i := range int32(n) {
		point, _ := new(wal.Participant).Join(c, wal.Owner{TopicID: [16]byte{1}, Partition: i}, dir(i)).Recovered()
		w.points = append(w.points, point)
		l, err := Open(dir(i), DefaultConfig(), slog.New(slog.DiscardHandler), append(opts, WithFS(fsys), WithTopicID([16]byte{1}), WithCommitter(c, i))...)
		if err != nil {
			return nil, errors.Join(err, w.close())
		}
		w.logs = append(w.logs, l)
	}
	return w, nil
}

func (w *committed) close() (err error) {
	for _, l := range w.logs {
		err = errors.Join(err, l.Close())
	}
	return errors.Join(err, w.c.Close())
}

// die stops a committer and its logs as a process crash would. Their writes remain in the page cache; call Crash
// afterwards to simulate a power cut too.
func (w *committed) die(fsys *disktest.FS) {
	fsys.Cut()
	_ = w.close() // the power is off
	fsys.Kill()
}

func (w *committed) queued() int64 {
	return w.c.Stats().QueuedBytes
}

// gateFS blocks commit log syncs until the gate opens, or makes them fail.
type gateFS struct {
	*disktest.FS
	mu    sync.Mutex
	gate  chan struct{}
	err   error
	syncs atomic.Int64 // number of commit log syncs
}

func (f *gateFS) OpenFile(name string, flag int) (disk.File, error) {
	file, err := f.FS.OpenFile(name, flag)
	if err != nil || !strings.HasSuffix(name, ".ring") {
		return file, err
	}
	return gateFile{file, f}, nil
}

type gateFile struct {
	disk.File
	fs *gateFS
}

func (f gateFile) Sync() error {
	f.fs.mu.Lock()
	gate, err := f.fs.gate, f.fs.err
	f.fs.syncs.Add(1)
	f.fs.mu.Unlock()
	if gate != nil {
		<-gate
	}
	if err != nil {
		return err
	}
	return f.File.Sync()
}

func (f *gateFS) breakDisk(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
}

func (f *gateFS) hold() (release func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	gate := make(chan struct{})
	f.gate = gate
	return sync.OnceFunc(func() {
		f.mu.Lock()
		f.gate = nil
		f.mu.Unlock()
		close(gate)
	})
}

// TestCommitIsShared stalls the disk until appends to many logs are waiting, and expects one more sync to cover them
// all.
func TestCommitIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &gateFS{FS: disktest.New()}
		w := openCommitted(t, fsys, 50, func(c *wal.CommitConfig) { c.SegmentBytes, c.SizeBytes = 1<<20, 4<<20 })
		release := fsys.hold()
		var wg sync.WaitGroup
		for i, l := range w.logs {
			if i == 1 {
				synctest.Wait() // the first append's round is in flight
			}
			end := mustAppend(t, l, 0, batchOf(1, "r", 1)).End
			wg.Go(func() {
				if err := l.Sync(t.Context(), end); err != nil || l.Durable() < end {
					t.Errorf("sync to %d: %v, durable %d", end, err, l.Durable())
				}
			})
		}
		synctest.Wait()
		for _, l := range w.logs {
			if l.Durable() != 0 || l.Safe() != 0 {
				t.Errorf("durable offset is %d before the sync finished, want 0", l.Durable())
			}
		}
		before := fsys.syncs.Load()
		release()
		wg.Wait()
		if got := fsys.syncs.Load() - before; got != 1 {
			t.Errorf("%d syncs for 49 logs, want 1", got)
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
}

// TestSyncModes checks what each mode waits for.
func TestSyncModes(t *testing.T) {
	for _, tt := range []struct {
		mode        SyncMode
		safe, after int64 // the safe offset right away, and the durable offset after the interval
	}{{SyncAlways, 0, 1}, {SyncInterval, 1, 1}, {SyncOS, 1, 0}} {
		t.Run(fmt.Sprint(tt.mode), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fsys := &gateFS{FS: disktest.New()}
				w := openCommitted(t, fsys, 1, nil)
				l := w.logs[0]
				cfg := DefaultConfig()
				cfg.Sync = tt.mode
				if err := l.Reconfigure(cfg); err != nil {
					t.Fatal(err)
				}
				release := fsys.hold()
				mustAppend(t, l, 0, batchOf(1, "r", 1))
				synctest.Wait()
				if got := l.Safe(); got != tt.safe || l.Durable() != 0 {
					t.Errorf("right after the append, safe offset is %d and durable offset is %d, want %d and 0", got, l.Durable(), tt.safe)
				}
				release()
				<-time.After(time.Second)
				if got := l.Durable(); got != tt.after {
					t.Errorf("durable offset is %d after a second, want %d", got, tt.after)
				}
				mustAppend(t, l, 0, batchOf(1, "r", 1))
				mustSync(t, l)
				if l.Durable() != 2 {
					t.Errorf("durable offset is %d after Sync, want 2", l.Durable())
				}
				// Switching to a stricter mode syncs the existing records before any frame is written.
				mustAppend(t, l, 0, batchOf(1, "r", 1))
				if err := l.Reconfigure(DefaultConfig()); err != nil || tt.mode != SyncAlways && l.Durable() != 3 {
					t.Errorf("durable offset is %d after the mode became stricter: %v", l.Durable(), err)
				}
				if err := w.close(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// TestSyncIntervalIsBoundedByBytes expects a round as soon as enough bytes are queued.
func TestSyncIntervalIsBoundedByBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := openCommitted(t, disktest.New(), 1, func(c *wal.CommitConfig) { c.SyncInterval, c.SyncIntervalBytes = time.Hour, 1000 })
		l := w.logs[0]
		cfg := DefaultConfig()
		cfg.Sync = SyncInterval
		if err := l.Reconfigure(cfg); err != nil {
			t.Fatal(err)
		}
		for l.Size() < 900 {
			mustAppend(t, l, 0, batchOf(1, "r", 1))
		}
		synctest.Wait()
		if l.Durable() != 0 {
			t.Errorf("durable offset is %d with %d bytes", l.Durable(), l.Size())
		}
		for l.Size() < 1100 {
			mustAppend(t, l, 0, batchOf(1, "r", 1))
		}
		synctest.Wait()
		if l.Durable() == 0 {
			t.Errorf("nothing is durable with %d bytes", l.Size())
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
}

func TestAwaitCommitCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &gateFS{FS: disktest.New()}
		w := openCommitted(t, fsys, 1, nil)
		release := fsys.hold()
		end := mustAppend(t, w.logs[0], 0, batchOf(1, "r", 1)).End
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := w.logs[0].Sync(ctx, end); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want context.DeadlineExceeded", err)
		}
		if err := w.logs[0].Sync(t.Context(), end+1); !errors.Is(err, ErrOffsetOutOfRange) {
			t.Errorf("beyond the end: got %v, want ErrOffsetOutOfRange", err)
		}
		release()
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
}

// TestFailedCommitIsFinal makes the commit log's disk fail. No pending append to any log is ever acknowledged, even
// after the disk recovers.
func TestFailedCommitIsFinal(t *testing.T) {
	fsys := &gateFS{FS: disktest.New()}
	told := make(chan struct{}, 10)
	w := openCommitted(t, fsys, 2, nil, WithOnDurable(func() { told <- struct{}{} }))
	mustAppend(t, w.logs[0], 0, batchOf(1, "r", 1))
	mustSync(t, w.logs[0])
	broken := errors.New("input/output error")
	fsys.breakDisk(broken)
	end := mustAppend(t, w.logs[0], 0, batchOf(1, "r", 1)).End
	if err := w.logs[0].Sync(t.Context(), end); !errors.Is(err, ErrFailed) || !errors.Is(err, broken) {
		t.Errorf("got %v, want %v", err, broken)
	}
	fsys.breakDisk(nil)
	<-told
	for _, l := range w.logs {
		if _, err := l.AppendAsLeader(0, batchOf(1, "r", 1), AppendOptions{}); !errors.Is(err, ErrFailed) {
			t.Errorf("append: got %v, want ErrFailed", err)
		}
	}
	if w.logs[0].Durable() != 1 {
		t.Errorf("durable offset is %d, want 1", w.logs[0].Durable())
	}
	if err := w.close(); !errors.Is(err, ErrFailed) {
		t.Errorf("close: got %v, want ErrFailed", err)
	}
	// A restart finds at least the acknowledged records.
	fsys.Kill()
	w = openCommitted(t, fsys, 2, nil)
	if w.logs[0].End() < 1 {
		t.Errorf("end offset is %d, want at least 1", w.logs[0].End())
	}
	if err := w.close(); err != nil {
		t.Error(err)
	}
}

// TestDamagedCommitLogIsRefused flips a bit in a round that is not the last.
func TestDamagedCommitLogIsRefused(t *testing.T) {
	fsys := disktest.New()
	w := openCommitted(t, fsys, 2, nil)
	for range 3 {
		for _, l := range w.logs {
			mustAppend(t, l, 0, batchOf(2, "r", 1))
			mustSync(t, l)
		}
	}
	w.die(fsys)
	flipByte(t, fsys, "/data/wal/0000.ring", 4096+70)
	_, err := tryCommitted(fsys, 2, nil)
	damaged, ok := errors.AsType[*ring.DamageError](err)
	if !ok || damaged.File != "/data/wal/0000.ring" || damaged.Offset != 4096 || !strings.Contains(err.Error(), "--unsafe-truncate") {
		t.Fatalf("got %v, want a damage error that suggests --unsafe-truncate", err)
	}
	w = openCommitted(t, fsys, 2, func(c *wal.CommitConfig) { c.UnsafeTruncate = true })
	for _, l := range w.logs {
		if l.End() != 6 { // the page cache had it all
			t.Errorf("end offset is %d, want 6", l.End())
		}
	}
	if err := w.close(); err != nil {
		t.Error(err)
	}
}

// TestDamageInAcknowledgedSegmentIsRefused flips a bit in the active segment, where it looks like a torn write. Records
// still in the commit log are repaired; checkpointed records are known to have been durable.
func TestDamageInAcknowledgedSegmentIsRefused(t *testing.T) {
	fsys := disktest.New()
	w := openCommitted(t, fsys, 1, nil)
	l := w.logs[0]
	name := l.pub.view.Load().active().name()
	for range 3 {
		mustAppend(t, l, 0, batchOf(2, "r", 1))
		mustSync(t, l)
	}
	size := int64(len(batchOf(2, "r", 1)))
	w.die(fsys)
	flipByte(t, fsys, name, size+70)
	w = openCommitted(t, fsys, 1, nil)
	if got := offsets(t, w.logs[0]); len(got) != 3 {
		t.Errorf("batches at %v, want 3 of them repaired", got)
	}
	// After a checkpoint the frames are gone, so a bad header is corruption.
	l = w.logs[0]
	mustAppend(t, l, 0, batchOf(2, "r", 1))
	mustSync(t, l)
	must.NoError(t, w.c.CheckpointAll())
	w.die(fsys)
	flipByte(t, fsys, name, size+16) // the magic
	_, err := tryCommitted(fsys, 1, nil)
	corrupt, ok := errors.AsType[*CorruptError](err)
	if !ok || corrupt.File != name || corrupt.Offset != size {
		t.Fatalf("got %v", err)
	}
}

func flipByte(t *testing.T, fsys disk.FS, name string, at int64) {
	t.Helper()
	f, err := fsys.OpenFile(name, os.O_RDWR)
	if err != nil {
		t.Fatal(err)
	}
	b := make([]byte, 1)
	_, err = f.ReadAt(b, at)
	b[0] ^= 1
	_, werr := f.WriteAt(b, at)
	if err := errors.Join(err, werr, f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestCommitConcurrently runs writers, truncations, retention, checkpoints and readers concurrently on a small ring,
// then reopens the logs.
func TestCommitConcurrently(t *testing.T) {
	fsys := disktest.New()
	w := openCommitted(t, fsys, 4, func(c *wal.CommitConfig) {
		c.SegmentBytes, c.SizeBytes, c.CheckpointInterval, c.QueueBytes = 8<<10, 32<<10, time.Millisecond, 4<<10
	}, WithOnDurable(func() {}))
	var wg sync.WaitGroup
	for i, l := range w.logs {
		for range 3 {
			wg.Go(func() {
				for n := range 150 {
					a, err := l.AppendAsLeader(0, batchOf(2, "r", 1), AppendOptions{})
					if err != nil {
						t.Errorf("append: %v", err)
						return
					}
					if err := l.Sync(t.Context(), a.End); err != nil && !errors.Is(err, ErrOffsetOutOfRange) {
						t.Errorf("sync: %v", err)
					}
					if i == 3 && n%40 == 39 {
						if err := l.Truncate(l.Durable()); err != nil {
							t.Errorf("truncate: %v", err)
						}
					}
				}
			})
		}
	}
	wg.Wait()
	want := make([]int64, len(w.logs))
	for i, l := range w.logs {
		mustSync(t, l)
		want[i] = l.End()
	}
	if got := w.c.Stats().UsedBytes; got > 64<<10 {
		t.Errorf("%d bytes in use in a %d-byte ring", got, 32<<10)
	}
	if err := w.close(); err != nil {
		t.Fatal(err)
	}
	w = openCommitted(t, fsys, 4, nil)
	for i, l := range w.logs {
		if l.End() != want[i] || int64(len(offsets(t, l)))*2 != want[i] {
			t.Errorf("log %d ends at %d, want %d", i, l.End(), want[i])
		}
	}
	if err := w.close(); err != nil {
		t.Error(err)
	}
}

// TestFailedLogKeepsItsFrames closes a log whose own disk failed. Its files were never synced, so its frames must be
// kept for the next start.
func TestFailedLogKeepsItsFrames(t *testing.T) {
	fsys := disktest.New()
	w := openCommitted(t, fsys, 2, nil)
	for _, l := range w.logs {
		mustAppend(t, l, 0, batchOf(2, "r", 1))
		mustSync(t, l)
	}
	if err := w.logs[0].health.fail("append", errors.New("input/output error")); !errors.Is(err, ErrFailed) {
		t.Fatal(err)
	}
	if err := w.close(); !errors.Is(err, ErrFailed) {
		t.Errorf("close: got %v, want ErrFailed", err)
	}
	fsys.Crash(rand.New(rand.NewPCG(1, 1)))
	w = openCommitted(t, fsys, 2, nil)
	for i, l := range w.logs {
		if l.End() != 2 || len(offsets(t, l)) != 1 {
			t.Errorf("log %d ends at %d, want 2", i, l.End())
		}
	}
	if err := w.close(); err != nil {
		t.Error(err)
	}
}

// TestFailedOpenOfARecreatedLog deletes and recreates a log, which commits a barrier, and then fails the creation
// of its first file. A checkpoint has nothing to sync for that log.
func TestFailedOpenOfARecreatedLog(t *testing.T) {
	var broken atomic.Bool
	full := errors.New("no space left on device")
	fsys := disktest.New()
	fsys.Fail = func(op, name string) error {
		if broken.Load() && op == "rename" && strings.Contains(name, "t-1/"+logfile.MetadataFile) {
			return full
		}
		return nil
	}
	w := openCommitted(t, fsys, 2, nil)
	must.NoError(t, w.logs[1].Delete())
	w.logs = w.logs[:1]
	broken.Store(true)
	_, err := Open("/data/t-1", DefaultConfig(), slog.New(slog.DiscardHandler), WithFS(fsys), WithTopicID([16]byte{1}), WithCommitter(w.c, 1))
	if !errors.Is(err, full) {
		t.Errorf("open: got %v, want %v", err, full)
	}
	must.NoError(t, w.close())
}

// TestLargestTimestampBeforeThePointIsKept writes the largest timestamp first, so that the time index stays short while
// the offset index outgrows its buffer. Retention and time lookups must still see that timestamp after a crash.
func TestLargestTimestampBeforeThePointIsKept(t *testing.T) {
	fsys := disktest.New()
	w := openCommitted(t, fsys, 1, nil)
	l := w.logs[0]
	cfg := DefaultConfig()
	cfg.IndexIntervalBytes = 1
	must.NoError(t, l.Reconfigure(cfg))
	mustAppend(t, l, 0, batchOf(1, "new", 1000))
	for range bufferEntries + 10 {
		mustAppend(t, l, 0, batchOf(1, "old", 1))
	}
	mustSync(t, l)
	must.NoError(t, w.c.CheckpointAll())
	w.die(fsys)
	fsys.Crash(rand.New(rand.NewPCG(1, 1)))
	w = openCommitted(t, fsys, 1, nil)
	l = w.logs[0]
	if w.points[0].OffsetEntries != bufferEntries {
		t.Fatalf("recovery began at %+v", w.points[0])
	}
	if offset, _, _, found, err := l.OffsetForTime(1000); offset != 0 || !found || err != nil {
		t.Errorf("time 1000 is found at offset %d, %v, %v; want 0", offset, found, err)
	}
	must.NoError(t, w.close())
}

// TestIndexBeforeThePointIsKept cuts the power after checkpointing a log with more index entries than are kept in
// memory. The entries on disk must be reused and correct.
func TestIndexBeforeThePointIsKept(t *testing.T) {
	for seed := range uint64(20) {
		fsys := disktest.New()
		w := openCommitted(t, fsys, 1, nil)
		l := w.logs[0]
		cfg := DefaultConfig()
		cfg.IndexIntervalBytes = 1
		if err := l.Reconfigure(cfg); err != nil {
			t.Fatal(err)
		}
		for n := range 700 {
			mustAppend(t, l, 0, batchOf(2, "r", int64(n)))
		}
		mustSync(t, l)
		must.NoError(t, w.c.CheckpointAll())
		for n := range 10 {
			mustAppend(t, l, 0, batchOf(2, "r", int64(700+n)))
		}
		mustSync(t, l)
		w.die(fsys)
		fsys.Crash(rand.New(rand.NewPCG(seed, 3)))
		w = openCommitted(t, fsys, 1, nil)
		l = w.logs[0]
		active := l.pub.view.Load().active()
		if p := w.points[0]; p.OffsetEntries != bufferEntries || p.TimeEntries != bufferEntries || p.Position == 0 || l.End() != 1420 {
			t.Fatalf("seed %d: recovery began at %+v, the log ends at %d", seed, p, l.End())
		}
		if n := active.offsets.count(); n < bufferEntries {
			t.Errorf("seed %d: %d index entries", seed, n)
		}
		for at := int64(1); at < l.End(); at += 37 {
			b, err := l.Read(at, l.End(), 1, true)
			if err != nil || len(b) == 0 || record.Batch(b).BaseOffset() != at&^1 {
				t.Fatalf("seed %d: read at %d: %d bytes, %v", seed, at, len(b), err)
			}
			if offset, _, _, found, err := l.OffsetForTime(at / 2); err != nil || !found || offset != at&^1 {
				t.Fatalf("seed %d: time %d is found at %d, %v, %v", seed, at/2, offset, found, err)
			}
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	}
}
