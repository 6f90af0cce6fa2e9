package wal_test

import (
	"errors"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/test/must"
)

// crashedLog returns a log after a power cut, with its single record only in the commit log.
func crashedLog(t *testing.T) *disktest.FS {
	t.Helper()
	fsys := disktest.New()
	w := openCommitted(t, fsys, 1, nil)
	mustAppend(t, w.logs[0], 0, batchOf(1, "r", 1))
	mustSync(t, w.logs[0])
	w.die(fsys)
	fsys.Crash(nothing{})
	return fsys
}

func in(dir string) func(*wal.CommitConfig) { return func(c *wal.CommitConfig) { c.Dir = dir } }

func wantRecord(t *testing.T, fsys disk.FS, change func(*wal.CommitConfig)) {
	t.Helper()
	w := openCommitted(t, fsys, 1, change)
	if end := w.logs[0].End(); end != 1 {
		t.Errorf("the log ends at %d, want 1", end)
	}
	must.NoError(t, w.close())
}

// TestMissingCommitLogIsRefused restarts after a crash with a missing or different commit log, as when its disk is not
// mounted. Nothing is created or truncated.
func TestMissingCommitLogIsRefused(t *testing.T) {
	fsys := crashedLog(t)
	w := openCommitted(t, fsys, 0, func(c *wal.CommitConfig) { c.Dir, c.DataDir = "/other/wal", "/other" })
	must.NoError(t, w.close())
	for _, dir := range []string{"/mnt/wal", "/other/wal"} {
		before, err := fsys.ReadDir(dir)
		must.NoError(t, err)
		_, err = tryCommitted(fsys, 1, in(dir))
		if err == nil || !strings.Contains(err.Error(), "/data was not stopped cleanly") || !strings.Contains(err.Error(), "was in /data/wal, but "+dir) {
			t.Errorf("in %s: %v", dir, err)
		}
		if after, err := fsys.ReadDir(dir); len(after) != len(before) || err != nil {
			t.Errorf("%s has %v, %v; before it had %v", dir, after, err, before)
		}
	}
	wantRecord(t, fsys, nil)

	fsys = crashedLog(t)
	w, err := tryCommitted(fsys, 1, func(c *wal.CommitConfig) { c.Dir, c.UnsafeTruncate = "/mnt/wal", true })
	must.NoError(t, err)
	must.NoError(t, w.close())
}

// TestForeignCommitLogIsLeftAlone starts a different node on a commit log that has records. They are preserved for
// their owner.
func TestForeignCommitLogIsLeftAlone(t *testing.T) {
	fsys := crashedLog(t)
	for _, unsafe := range []bool{false, true} {
		_, err := tryCommitted(fsys, 0, func(c *wal.CommitConfig) { c.DataDir, c.UnsafeTruncate = "/other", unsafe })
		if err == nil || !strings.Contains(err.Error(), "/data/wal has records of a data directory other than /other") {
			t.Errorf("unsafe %t: %v", unsafe, err)
		}
	}
	wantRecord(t, fsys, nil)
}

// TestCommitLogMovesAfterACleanStop moves the commit log away and back by changing only the setting. By then the first
// commit log's view of the partition log is stale.
func TestCommitLogMovesAfterACleanStop(t *testing.T) {
	fsys := crashedLog(t)
	wantRecord(t, fsys, nil)
	w := openCommitted(t, fsys, 1, in("/mnt/wal"))
	must.NoError(t, errors.Join(w.logs[0].Truncate(0), w.close()))
	w = openCommitted(t, fsys, 1, nil)
	if end := w.logs[0].End(); end != 0 {
		t.Errorf("the log ends at %d, want 0", end)
	}
	must.NoError(t, w.close())
}

// TestPowerCutWhileTheCommitLogIsClaimed cuts the power at every call of a start that binds a commit log to its data
// directory. The next start is never refused, and recovers the record.
func TestPowerCutWhileTheCommitLogIsClaimed(t *testing.T) {
	elsewhere := in("/mnt/wal")
	for calls, cut := 0, true; cut && !t.Failed(); calls++ {
		fsys := crashedLog(t)
		wantRecord(t, fsys, nil)
		fsys.Budget = calls
		w, err := tryCommitted(fsys, 1, elsewhere)
		if cut = err != nil; cut && !errors.Is(err, disktest.ErrPower) {
			t.Error(err)
		}
		if !cut {
			w.die(fsys)
		}
		fsys.Crash(rand.New(rand.NewPCG(uint64(calls), 1)))
		wantRecord(t, fsys, elsewhere)
	}
}

// TestCommitLogIsLocked checks that only one process at a time can use a directory.
func TestCommitLogIsLocked(t *testing.T) {
	cfg := wal.DefaultCommitConfig()
	cfg.Dir, cfg.DataDir = t.TempDir(), t.TempDir()
	noLogs := func(wal.Owner) (string, bool) { return "", false }
	first, err := wal.OpenCommitter(cfg, log.Directories(noLogs), slog.New(slog.DiscardHandler))
	must.NoError(t, err)
	other := cfg
	other.DataDir = t.TempDir()
	if _, err := wal.OpenCommitter(other, log.Directories(noLogs), slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), cfg.Dir+" is in use by another quorate process") {
		t.Errorf("second OpenCommitter: got %v, want a directory-in-use error", err)
	}
	must.NoError(t, first.Close())
	second, err := wal.OpenCommitter(other, log.Directories(noLogs), slog.New(slog.DiscardHandler))
	must.NoError(t, err)
	must.NoError(t, second.Close())
}
