package log

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/test/must"
)

// limitFS opens no more than limit segments at a time.
type limitFS struct {
	*disktest.FS
	limit, open atomic.Int64
}

type limitFile struct {
	disk.File
	fs *limitFS
}

func (f *limitFS) OpenFile(name string, flag int) (disk.File, error) {
	if !strings.HasSuffix(name, logfile.LogSuffix) {
		return f.FS.OpenFile(name, flag)
	}
	if f.open.Load() == f.limit.Load() {
		return nil, syscall.EMFILE
	}
	file, err := f.FS.OpenFile(name, flag)
	if err != nil {
		return nil, err
	}
	f.open.Add(1)
	return limitFile{file, f}, nil
}

func (f limitFile) Close() error {
	f.fs.open.Add(-1)
	return f.File.Close()
}

// nothing simulates a crash that loses all unsynced writes.
type nothing struct{}

func (nothing) IntN(int) int { return 0 }

// TestMoreLogsThanOpenFilesAreRedone crashes with frames for more logs than the open file limit allows. Each log is
// redone and then synced once, not once per frame.
func TestMoreLogsThanOpenFilesAreRedone(t *testing.T) {
	const most = 100
	const logs, rounds = 2*most + 10, 3
	fsys := &limitFS{FS: disktest.New()}
	fsys.limit.Store(logs)
	w := openCommitted(t, fsys, logs, func(c *wal.CommitConfig) { c.SegmentBytes, c.SizeBytes, c.OpenFiles = 8<<20, 64<<20, most })
	for range rounds {
		for _, l := range w.logs {
			mustAppend(t, l, 0, batchOf(1, "r", 1))
		}
	}
	for _, l := range w.logs {
		mustSync(t, l)
	}
	w.die(fsys.FS)
	fsys.Crash(nothing{})

	fsys.limit.Store(most)
	fsys.open.Store(0)
	before := fsys.Syncs
	resolve := func(o wal.Owner) (string, bool) { return fmt.Sprintf("/data/t-%d", o.Partition), true }
	c, err := wal.OpenCommitter(w.cfg, Directories(resolve), slog.New(slog.DiscardHandler), wal.WithCommitFS(fsys), wal.WithManualSteps())
	must.NoError(t, err)
	if syncs := fsys.Syncs - before; syncs > logs+10 {
		t.Errorf("%d syncs for %d logs", syncs, logs)
	}
	want := int64(rounds * len(batchOf(1, "r", 1)))
	for i := range logs {
		f, err := fsys.OpenFile(logfile.Name(fmt.Sprintf("/data/t-%d", i), 0, logfile.LogSuffix), 0)
		must.NoError(t, err)
		if size, err := f.Size(); size != want || err != nil {
			t.Errorf("log %d has %d bytes, want %d: %v", i, size, want, err)
		}
		must.NoError(t, f.Close())
	}
	must.NoError(t, c.Close())
}

// TestCompactedSegmentsAreNotRedone also covers a later compaction that stopped earlier because min.compaction.lag.ms
// was raised in the meantime.
func TestCompactedSegmentsAreNotRedone(t *testing.T) {
	fsys := disktest.New()
	w := openCommitted(t, fsys, 1, nil)
	l := w.logs[0]
	for range 3 {
		mustAppend(t, l, 0, batchOf(1, "r", 1))
		mustSync(t, l)
		l.writer.mu.Lock()
		err := l.writer.roll()
		l.writer.mu.Unlock()
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(l.journal.floor(2), l.journal.floor(1)); err != nil {
		t.Fatal(err)
	}
	w.die(fsys)
	sizes := func(change func(disk.File)) (sizes []int64) {
		for base := range int64(3) {
			f, err := fsys.OpenFile(logfile.Name("/data/t-0", base, logfile.LogSuffix), os.O_RDWR)
			if err != nil {
				t.Fatal(err)
			}
			change(f)
			n, err := f.Size()
			if err = errors.Join(err, f.Close()); err != nil {
				t.Fatal(err)
			}
			sizes = append(sizes, n)
		}
		return sizes
	}
	sizes(func(f disk.File) {
		if err := f.Truncate(0); err != nil {
			t.Fatal(err)
		}
	})
	resolve := func(wal.Owner) (string, bool) { return "/data/t-0", true }
	c, err := wal.OpenCommitter(w.cfg, Directories(resolve), slog.New(slog.DiscardHandler), wal.WithCommitFS(fsys))
	if err != nil {
		t.Fatal(err)
	}
	if got := sizes(func(disk.File) {}); got[0] != 0 || got[1] != 0 || got[2] == 0 {
		t.Errorf("the segments have %d bytes, want only the third redone", got)
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
}

// TestRecordsOfAnEpochBeforeAnEmptyOne stops a leader that wrote nothing in its epoch. The next leader has records from
// an earlier epoch at that offset. They are acknowledged through the commit log, and the epoch file must not contradict
// them after a crash.
func TestRecordsOfAnEpochBeforeAnEmptyOne(t *testing.T) {
	fsys := disktest.New()
	w := openCommitted(t, fsys, 1, nil)
	mustAppend(t, w.logs[0], 0, batchOf(1, "a", 1))
	must.NoError(t, errors.Join(w.logs[0].StartEpoch(2), w.close()))
	w = openCommitted(t, fsys, 1, nil)
	b := batchOf(1, "b", 2)
	b.SetBaseOffset(1)
	b.SetLeaderEpoch(1)
	_, err := w.logs[0].AppendAsFollower(b, &wal.Reservation{})
	must.NoError(t, err)
	mustSync(t, w.logs[0])
	w.die(fsys)
	w = openCommitted(t, fsys, 1, nil)
	if l := w.logs[0]; l.End() != 2 || l.EpochAt(1) != 1 {
		t.Errorf("the log ends at %d, and offset 1 has epoch %d; want end 2 and epoch 1", l.End(), l.EpochAt(1))
	}
	must.NoError(t, w.close())
}
