package log

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
)

// TestFailedSyncAndRestartLoseNothingLater fails the disk, restarts, and later cuts the power. The second process
// served records that the first could not sync, so they must survive.
func TestFailedSyncAndRestartLoseNothingLater(t *testing.T) {
	for _, mode := range []SyncMode{SyncAlways, SyncInterval, SyncOS} {
		t.Run(fmt.Sprintf("mode %d", mode), func(t *testing.T) {
			fsys := disktest.New()
			var fails atomic.Bool
			fsys.Fail = func(op, name string) error {
				if op == "sync" && fails.Load() && (strings.HasSuffix(name, logfile.LogSuffix) || strings.HasSuffix(name, ".ring")) {
					return disktest.ErrDisk
				}
				return nil
			}
			begin := func() (*committed, *Log) {
				w := openCommitted(t, fsys, 1, func(c *wal.CommitConfig) { c.FlushInterval = time.Hour })
				cfg := DefaultConfig()
				cfg.Sync = mode
				if err := w.logs[0].Reconfigure(cfg); err != nil {
					t.Fatal(err)
				}
				return w, w.logs[0]
			}
			sync := func(w *committed, l *Log) error {
				if mode == SyncOS {
					return w.c.FlushLogs()
				}
				return l.Sync(t.Context(), l.End())
			}
			appendSome := func(l *Log) {
				for range 20 {
					_, err := l.AppendAsLeader(0, batchOf(3, "some", 1), AppendOptions{})
					if errors.Is(err, disktest.ErrDisk) {
						return // the commit log did not wait for the sync call
					}
					if err != nil {
						t.Fatal(err)
					}
				}
			}

			w, l := begin()
			appendSome(l)
			if err := sync(w, l); err != nil {
				t.Fatal(err)
			}
			fails.Store(true)
			appendSome(l)
			if err := sync(w, l); !errors.Is(err, ErrFailed) {
				t.Fatalf("sync: %v, want ErrFailed", err)
			}
			end := l.End()
			w.die(fsys)
			fails.Store(false)

			w, l = begin()
			if end <= 60 || l.End() != end || l.Durable() != end || int64(len(offsets(t, l))) != end/3 {
				t.Fatalf("the log ends at %d and is durable up to %d, want %d", l.End(), l.Durable(), end)
			}
			appendSome(l)
			if err := sync(w, l); err != nil {
				t.Fatal(err)
			}
			w.die(fsys)
			fsys.Crash(nothing{})

			w, l = begin()
			if end += 60; l.End() != end || int64(len(offsets(t, l))) != end/3 {
				t.Errorf("after the power cut the log ends at %d, want %d", l.End(), end)
			}
			if err := w.close(); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestStartRewritesWhatWasNotFlushed kills a process with a large SyncOS log. The next process rewrites only the data
// since the last flush, not the whole log.
func TestStartRewritesWhatWasNotFlushed(t *testing.T) {
	fsys := disktest.New()
	begin := func() (*committed, *Log) {
		w := openCommitted(t, fsys, 1, func(c *wal.CommitConfig) { c.FlushInterval = time.Hour })
		cfg := DefaultConfig()
		cfg.Sync = SyncOS
		if err := w.logs[0].Reconfigure(cfg); err != nil {
			t.Fatal(err)
		}
		return w, w.logs[0]
	}
	w, l := begin()
	for range 500 {
		mustAppend(t, l, 0, batchOf(3, "flushed", 1))
	}
	if err := w.c.FlushLogs(); err != nil {
		t.Fatal(err)
	}
	flushed := l.Size()
	for range 5 {
		mustAppend(t, l, 0, batchOf(3, "new", 1))
	}
	unflushed := l.Size() - flushed
	w.die(fsys)

	var trace bytes.Buffer
	fsys.Trace = &trace
	w, _ = begin()
	if err := w.close(); err != nil {
		t.Fatal(err)
	}
	var written int64
	for line := range strings.Lines(trace.String()) {
		var name string
		var at, size int64
		if n, _ := fmt.Sscanf(line, "write %s %d %d bytes", &name, &at, &size); n == 3 && strings.HasSuffix(name, logfile.LogSuffix) {
			written += size
		}
	}
	if written != unflushed {
		t.Errorf("%d bytes were rewritten, want the %d appended since the last flush", written, unflushed)
	}
}

func TestSyncOSLogsAreSyncedWithinFlushInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := openCommitted(t, disktest.New(), 2, nil)
		cfg := DefaultConfig()
		cfg.Sync = SyncOS
		for _, l := range w.logs {
			if err := l.Reconfigure(cfg); err != nil {
				t.Fatal(err)
			}
		}
		l := w.logs[0]
		mustAppend(t, l, 0, batchOf(3, "r", 1))
		time.Sleep(w.cfg.FlushInterval)
		synctest.Wait()
		if l.Durable() != l.End() {
			t.Errorf("durable offset is %d %v after an append, the end is %d", l.Durable(), w.cfg.FlushInterval, l.End())
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
}
