package log

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/core/wal"
	"github.com/quorate/quorate/core/wal/disk/disktest"
)

const backlogBatches = 200

// withBacklog runs f with one log whose queued appends are worth a sync in place. As many are already durable.
func withBacklog(t *testing.T, f func(*testing.T, *committed, *disktest.FS)) {
	synctest.Test(t, func(t *testing.T) {
		fsys := disktest.New()
		w := openCommitted(t, fsys, 1, func(c *wal.CommitConfig) { c.InPlaceBytes = 1000 })
		defer w.close()
		cfg := DefaultConfig()
		cfg.Sync = SyncInterval
		must(t, w.logs[0].Reconfigure(cfg))
		for i := range 2 * backlogBatches {
			if i == backlogBatches {
				must(t, w.c.Commit())
			}
			mustAppend(t, w.logs[0], 0, batchOf(1, "v", 1000))
		}
		f(t, w, fsys)
	})
}

func TestBacklogSyncedInPlaceSurvivesAPowerCut(t *testing.T) {
	withBacklog(t, func(t *testing.T, w *committed, fsys *disktest.FS) {
		must(t, w.c.Commit())
		if w.logs[0].pub.view.Load().active().file.Dirty() {
			t.Error("the segment was not synced")
		}
		w.die(fsys)
		fsys.Crash(nothing{})
		w = openCommitted(t, fsys, 1, nil)
		if end := w.logs[0].End(); end != 2*backlogBatches {
			t.Errorf("the log ends at %d, want %d", end, 2*backlogBatches)
		}
		must(t, w.close())
	})
}

func TestDamageToABacklogSyncedInPlaceIsNoTornWrite(t *testing.T) {
	withBacklog(t, func(t *testing.T, w *committed, fsys *disktest.FS) {
		must(t, w.c.Commit())
		w.die(fsys)
		f, err := fsys.OpenFile(w.logs[0].pub.view.Load().active().name(), os.O_RDWR)
		must(t, err)
		_, err = f.WriteAt(make([]byte, 100), w.logs[0].Size()*3/4)
		must(t, errors.Join(err, f.Close()))
		if w, err = tryCommitted(fsys, 1, nil); err == nil {
			must(t, w.close())
		}
		if _, ok := errors.AsType[*CorruptError](err); !ok {
			t.Errorf("got %v, want a CorruptError", err)
		}
	})
}

func TestBacklogOfADeletedLogDoesNotFailTheCommitter(t *testing.T) {
	withBacklog(t, func(t *testing.T, w *committed, _ *disktest.FS) {
		must(t, w.logs[0].Delete())
		must(t, w.c.Commit())
	})
}

// A truncation commits the queue while it holds the log's maintainer.
func TestTruncationWithABacklog(t *testing.T) {
	withBacklog(t, func(t *testing.T, w *committed, fsys *disktest.FS) {
		must(t, w.logs[0].Truncate(backlogBatches+1))
		w.die(fsys)
		fsys.Crash(nothing{})
		w = openCommitted(t, fsys, 1, nil)
		if end := w.logs[0].End(); end != backlogBatches+1 {
			t.Errorf("the log ends at %d, want %d", end, backlogBatches+1)
		}
		must(t, w.close())
	})
}

// A truncation leaves the log without a recovery point until the ring file with its barrier is freed.
func TestSyncsInPlaceKeepRecoveryShort(t *testing.T) {
	withBacklog(t, func(t *testing.T, w *committed, fsys *disktest.FS) {
		l := w.logs[0]
		must(t, w.c.Commit())
		must(t, l.Truncate(backlogBatches+1))
		for l.Size() < 2*w.cfg.SizeBytes {
			for range 4 * backlogBatches {
				mustAppend(t, l, 0, batchOf(1, "v", 1000))
			}
			must(t, w.c.Commit())
			synctest.Wait()
		}
		w.die(fsys)
		fsys.Crash(nothing{})
		w = openCommitted(t, fsys, 1, nil)
		if scanned := l.Size() - w.points[0].Position; scanned > w.cfg.SizeBytes || w.logs[0].End() != l.End() {
			t.Errorf("recovery scanned %d bytes up to offset %d, want at most %d up to %d", scanned, w.logs[0].End(), w.cfg.SizeBytes, l.End())
		}
		must(t, w.close())
	})
}
