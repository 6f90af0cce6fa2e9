package log

import (
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
)

// Segments buffer appends in the process. No sync mode may acknowledge a record that is only there.
func TestSafeRecordsSurviveAProcessCrash(t *testing.T) {
	for _, mode := range []SyncMode{SyncAlways, SyncInterval, SyncOS} {
		synctest.Test(t, func(t *testing.T) {
			fsys := disktest.New()
			w := openCommitted(t, fsys, 1, nil, WithFiles(filecache.New(10)))
			l := w.logs[0]
			mustAppend(t, l, 0, batchOf(1, "before", 1))
			setSyncMode(t, l, mode)
			mustAppend(t, l, 0, batchOf(1, "after", 1))
			synctest.Wait()
			safe := l.Safe()
			w.die(fsys)
			w = openCommitted(t, fsys, 1, nil)
			if end := w.logs[0].End(); safe != 2 || end != 2 {
				t.Errorf("mode %v: %d of 2 records were safe, and %d survived", mode, safe, end)
			}
			if err := w.close(); err != nil {
				t.Error(err)
			}
		})
	}
}

func setSyncMode(t *testing.T, l *Log, mode SyncMode) {
	t.Helper()
	cfg := DefaultConfig()
	cfg.Sync = mode
	if err := l.Reconfigure(cfg); err != nil {
		t.Fatal(err)
	}
}
