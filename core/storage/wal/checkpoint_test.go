package wal_test

import (
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/test/must"
)

// slowFS blocks segment syncs until the gate opens.
type slowFS struct {
	*disktest.FS
	mu   sync.Mutex
	gate chan struct{}
}

func (f *slowFS) OpenFile(name string, flag int) (disk.File, error) {
	file, err := f.FS.OpenFile(name, flag)
	if err != nil || !strings.HasSuffix(name, logfile.LogSuffix) {
		return file, err
	}
	return slowFile{file, f}, nil
}

type slowFile struct {
	disk.File
	fs *slowFS
}

func (f slowFile) Sync() error {
	f.fs.mu.Lock()
	gate := f.fs.gate
	f.fs.mu.Unlock()
	if gate != nil {
		<-gate
	}
	return f.File.Sync()
}

// TestOneCheckpointAtATime begins a checkpoint while another one syncs the only log
// with frames. The second finds that log clean, and must not free its frames before
// the first is done.
func TestOneCheckpointAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &slowFS{FS: disktest.New()}
		w := openCommitted(t, fsys, 1, nil)
		mustAppend(t, w.logs[0], 0, batchOf(1, "r", 1))
		mustSync(t, w.logs[0])
		used := w.c.Stats().UsedBytes
		fsys.mu.Lock()
		fsys.gate = make(chan struct{})
		fsys.mu.Unlock()
		var wg sync.WaitGroup
		for range 2 {
			wg.Go(func() {
				if err := w.c.CheckpointAll(); err != nil {
					t.Error(err)
				}
			})
			synctest.Wait()
		}
		if got := w.c.Stats().UsedBytes; got != used {
			t.Errorf("got %d bytes of frames, want %d while the log is being synced", got, used)
		}
		fsys.mu.Lock()
		close(fsys.gate)
		fsys.gate = nil
		fsys.mu.Unlock()
		wg.Wait()
		if got := w.c.Stats().UsedBytes; got != 0 {
			t.Errorf("%d bytes of frames are left after the checkpoints", got)
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
}

// TestDeleteDropsRecoveryPoint deletes a log that has a recovery point on disk. That point must not apply to a log
// recreated before the points are next written, and deleted logs must leave nothing in memory.
func TestDeleteDropsRecoveryPoint(t *testing.T) {
	fsys := disktest.New()
	w := openCommitted(t, fsys, 1, nil)
	mustAppend(t, w.logs[0], 0, batchOf(1, "r", 1))
	mustSync(t, w.logs[0])
	must.NoError(t, w.c.CheckpointAll())
	must.NoError(t, w.logs[0].Delete())
	_, err := log.Open("/data/t-0", log.DefaultConfig(), slog.New(slog.DiscardHandler), log.WithFS(fsys), log.WithTopicID([16]byte{1}), log.WithCommitter(w.c, 0))
	must.NoError(t, err)
	w.die(fsys)
	w = openCommitted(t, fsys, 1, nil)
	l := w.logs[0]
	if l.End() != 0 {
		t.Errorf("the recreated log ends at %d, want 0", l.End())
	}
	must.NoError(t, errors.Join(l.Delete(), w.c.SavePoints()))
	if points, deleted := w.c.Remembered(); points+deleted > 0 {
		t.Errorf("%d points and %d deleted logs are remembered", points, deleted)
	}
	must.NoError(t, w.c.Close())
}

// TestQueuedFramesOfADeletedLog deletes a log whose last records are uncommitted, and recreates it after its recovery
// point is dropped. The records are committed by then but belong to no log.
func TestQueuedFramesOfADeletedLog(t *testing.T) {
	fsys := disktest.New()
	cfg := wal.DefaultCommitConfig()
	cfg.DataDir, cfg.Dir = "/data", "/data/wal"
	resolve := func(wal.Owner) (string, bool) { return "/data/t-0", true }
	start := func() (*wal.Committer, *log.Log) {
		c, err := wal.OpenCommitter(cfg, log.Directories(resolve), slog.New(slog.DiscardHandler), wal.WithCommitFS(fsys), wal.WithManualSteps())
		must.NoError(t, err)
		return c, open(t, "/data/t-0", log.DefaultConfig(), log.WithFS(fsys), log.WithTopicID([16]byte{1}), log.WithCommitter(c, 0))
	}
	c, l := start()
	mustAppend(t, l, 0, batchOf(3, "before", 1))
	must.NoError(t, errors.Join(l.Delete(), c.SavePoints()))
	open(t, "/data/t-0", log.DefaultConfig(), log.WithFS(fsys), log.WithTopicID([16]byte{1}), log.WithCommitter(c, 0))
	must.NoError(t, c.Commit())
	fsys.Kill()
	if c, l = start(); l.End() != 0 {
		t.Errorf("the recreated log ends at %d, want 0", l.End())
	}
	must.NoError(t, errors.Join(l.Close(), c.Close()))
}

// TestDeletedLogIsNotPartlyRestored discards a log, and cuts the power after a checkpoint has
// freed its frames, which are on another disk.
func TestDeletedLogIsNotPartlyRestored(t *testing.T) {
	fsys := disktest.New()
	fsys.Apart = "/data/wal"
	w := openCommitted(t, fsys, 1, nil)
	mustAppend(t, w.logs[0], 0, batchOf(3, "before", 1))
	mustSync(t, w.logs[0])
	must.NoError(t, errors.Join(w.logs[0].Discard(), w.c.CheckpointAll()))
	w.die(fsys)
	fsys.Crash(nothing{})
	if files, _ := fsys.ReadDir("/data/t-0"); len(files) > 0 {
		t.Errorf("the deleted log reappeared: %v", files)
	}
}

// TestRoundLargerThanTheRing commits a round larger than all files together. The committer must not wait for an
// unwritable file to fill up, nor for CheckpointInterval.
func TestRoundLargerThanTheRing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := openCommitted(t, disktest.New(), 1, func(c *wal.CommitConfig) { c.CheckpointInterval = time.Hour })
		large := strings.Repeat("v", int(w.cfg.SizeBytes))
		began := time.Now()
		for _, value := range []string{large, "small", large, "small"} {
			mustAppend(t, w.logs[0], 0, batchOf(1, value, 1))
			mustSync(t, w.logs[0])
		}
		if took := time.Since(began); took >= time.Hour {
			t.Errorf("an append waited %v for the next checkpoint", took)
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
}

// countFS blocks segment syncs and counts the waiters.
type countFS struct {
	*disktest.FS
	mu      sync.Mutex
	holds   bool
	waiting int
	let     chan struct{} // closed to release the waiters
}

type countFile struct {
	disk.File
	fs *countFS
}

func (f *countFS) OpenFile(name string, flag int) (disk.File, error) {
	file, err := f.FS.OpenFile(name, flag)
	if err != nil || !strings.HasSuffix(name, logfile.LogSuffix) {
		return file, err
	}
	return countFile{file, f}, nil
}

func (f countFile) Sync() error {
	f.fs.mu.Lock()
	let, holds := f.fs.let, f.fs.holds
	if holds {
		f.fs.waiting++
	}
	f.fs.mu.Unlock()
	if holds {
		<-let
	}
	return f.File.Sync()
}

// release unblocks the waiters and returns their number.
func (f *countFS) release() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := f.waiting
	f.waiting = 0
	close(f.let)
	f.let = make(chan struct{})
	return n
}

// TestCheckpointHurriesOnlyIfItMust checkpoints many logs. It syncs two at a time, or SyncParallel at a time once the
// ring is half full.
func TestCheckpointHurriesOnlyIfItMust(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &countFS{FS: disktest.New(), let: make(chan struct{})}
		w := openCommitted(t, fsys, 40, func(c *wal.CommitConfig) {
			c.SegmentBytes, c.SizeBytes, c.SyncParallel = 1<<20, 8<<20, 8
			c.InPlaceBytes = 1 << 20 // so that the appends below fill the ring
		})
		for _, l := range w.logs {
			mustAppend(t, l, 0, batchOf(1, "r", 1))
			mustSync(t, l)
		}
		fsys.mu.Lock()
		fsys.holds = true
		fsys.mu.Unlock()
		through := w.c.CurrentFile()
		done := make(chan error, 1)
		go func() { done <- w.c.CheckpointThrough(through) }()
		for range 3 {
			synctest.Wait()
			if n := fsys.release(); n != wal.CalmParallel {
				t.Errorf("%d logs were synced at a time while the ring had room, want %d", n, wal.CalmParallel)
			}
		}
		value := strings.Repeat("v", 256<<10)
		for !w.c.Urgent() {
			mustAppend(t, w.logs[0], 0, batchOf(1, value, 1))
			mustSync(t, w.logs[0])
		}
		for range 2 { // the syncs already started, plus the next one
			synctest.Wait()
			fsys.release()
		}
		synctest.Wait()
		if n := fsys.release(); n != 8 {
			t.Errorf("%d logs were synced at a time once half of the ring was used, want 8", n)
		}
		fsys.mu.Lock()
		fsys.holds = false
		fsys.mu.Unlock()
		fsys.release()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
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

// A recreated log commits a barrier before it has any files. A checkpoint at that moment has nothing to sync for it and
// must not touch it.
func TestCheckpointWhileLogIsRecreated(t *testing.T) {
	fsys := &renameFS{FS: disktest.New(), suffix: logfile.MetadataFile}
	cfg := wal.DefaultCommitConfig()
	cfg.DataDir = "/data"
	cfg.Dir = "/data/wal"
	resolve := func(wal.Owner) (string, bool) { return "/data/t-0", true }
	c, err := wal.OpenCommitter(cfg, log.Directories(resolve), slog.New(slog.DiscardHandler), wal.WithCommitFS(fsys), wal.WithManualSteps())
	if err != nil {
		t.Fatal(err)
	}
	opts := []log.Option{log.WithFS(fsys), log.WithTopicID([16]byte{1}), log.WithCommitter(c, 0)}
	l := open(t, "/data/t-0", log.DefaultConfig(), opts...)
	mustAppend(t, l, 0, batchOf(1, "before", 1))
	if err := errors.Join(c.Commit(), l.Delete()); err != nil {
		t.Fatal(err)
	}
	checkpoints := 0
	fsys.then = func() {
		checkpoints++
		if err := c.CheckpointThrough(c.CurrentFile()); err != nil {
			t.Error(err)
		}
	}
	l = open(t, "/data/t-0", log.DefaultConfig(), opts...)
	fsys.then = nil
	mustAppend(t, l, 0, batchOf(1, "after", 1))
	if err := errors.Join(c.CheckpointAll(), l.Close(), c.Close()); err != nil || checkpoints != 1 {
		t.Errorf("%d checkpoints, %v", checkpoints, err)
	}
}
