package log

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/log/filecache"
	"github.com/quorate/quorate/core/wal"
	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/core/wal/disk/disktest"
)

// openBursting opens a log for which every load is a burst.
func openBursting(fsys disk.FS) (*committed, error) {
	return tryCommitted(fsys, 1, func(c *wal.CommitConfig) {
		c.SegmentBytes, c.SizeBytes, c.BurstCacheBytes = 2<<20, 8<<20, 1
	}, WithFiles(filecache.New(10)))
}

// burstBatch is the batch that a burst writes at offset.
func burstBatch(offset int64) []byte {
	b := batchOf(1, strings.Repeat(fmt.Sprintf("%04d", offset), 25<<10), 1)
	b.SetBaseOffset(offset)
	b.SetLeaderEpoch(0)
	return b
}

// appendBurst appends n batches one at a time. It returns the acknowledged end, and the most bytes that the
// segment's file lacked after an acknowledgement.
func appendBurst(t *testing.T, fsys disk.FS, l *Log, n int) (acked, buffered int64, err error) {
	for range n {
		if _, err := l.AppendAsLeader(0, burstBatch(l.End())); err != nil {
			return acked, buffered, err
		}
		if err := l.Sync(t.Context(), l.End()); err != nil {
			return acked, buffered, err
		}
		acked = l.End()
		synctest.Wait()
		f, err := fsys.OpenFile(l.pub.view.Load().active().name(), os.O_RDWR)
		if err != nil {
			return acked, buffered, err
		}
		size, err := f.Size()
		if err := errors.Join(err, f.Close()); err != nil {
			return acked, buffered, err
		}
		buffered = max(buffered, l.Size()-size)
	}
	return acked, buffered, nil
}

func expectBurst(t *testing.T, l *Log, end int64) {
	t.Helper()
	for offset := range end {
		if got, err := l.Read(offset, offset+1, 1, true); err != nil || !bytes.Equal(got, burstBatch(offset)) {
			t.Fatalf("the batch at offset %d of %d differs: %v", offset, end, err)
		}
	}
}

func TestBurstKeepsABacklogUntilItIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := disktest.New()
		w, err := openBursting(fsys)
		if err != nil {
			t.Fatal(err)
		}
		l := w.logs[0]
		if _, buffered, err := appendBurst(t, fsys, l, 40); err != nil || buffered <= writeBackBytes || buffered > 2*unreadBytes {
			t.Errorf("without readers, up to %d bytes were buffered: %v", buffered, err)
		}
		expectBurst(t, l, l.End())
		grow(t, l, l.Size()+writeBackBytes) // the next write-back notices the reader
		if _, buffered, err := appendBurst(t, fsys, l, 20); err != nil || buffered >= filecache.MaxTail {
			t.Errorf("with a reader, up to %d bytes were buffered: %v", buffered, err)
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
}

// TestCrashDuringAnUnreadBurst ends the process at calls throughout a burst: by a kill, a power cut or a
// failed write.
func TestCrashDuringAnUnreadBurst(t *testing.T) {
	for call, ended := 0, true; ended; call += 7 {
		synctest.Test(t, func(t *testing.T) {
			fsys := disktest.New()
			w, err := openBursting(fsys)
			if err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if call%3 == 0 {
				fsys.FailAfter = call
			} else {
				fsys.Budget = call
			}
			acked, _, err := appendBurst(t, fsys, w.logs[0], 50)
			ended = err != nil || fsys.Failed
			w.die(fsys)
			fsys.FailAfter = -1
			if call%3 == 1 {
				fsys.Crash(rand.New(rand.NewPCG(uint64(call), 0)))
			}
			if w, err = openBursting(fsys); err != nil {
				t.Fatalf("call %d: %v", call, err)
			}
			defer w.die(fsys)
			expectBurst(t, w.logs[0], max(acked, w.logs[0].End()))
		})
	}
}

// TestUnreadBurstBypassesThePageCache needs a real file system.
func TestUnreadBurstBypassesThePageCache(t *testing.T) {
	dir := t.TempDir()
	fd, err := unix.Open(filepath.Join(dir, "probe"), unix.O_CREAT|unix.O_WRONLY|unix.O_DIRECT, 0o600)
	if err != nil {
		t.Skipf("SKIPPED direct writes: %v", err)
	}
	defer unix.Close(fd)
	l, err := Open(filepath.Join(dir, "t-0"), DefaultConfig(), slog.New(slog.DiscardHandler), WithFiles(filecache.New(10)))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := l.pub.view.Load().active()
	var next, uncached int64
	for range 100 {
		if err := s.file.Append(make([]byte, 100<<10), s.size.Load()); err != nil {
			t.Fatal(err)
		}
		s.size.Add(100 << 10)
		e, err := l.pub.writeBack(true)
		if err != nil || e.Bytes > 0 && (e.Position != next || e.Bytes < unreadBytes || e.Uncached != (e.File == "")) {
			t.Fatalf("after byte %d: got %+v, %v", next, e, err)
		}
		if next += e.Bytes; e.Uncached {
			uncached += e.Bytes
		}
	}
	if uncached != next-unreadBytes || next < s.size.Load()-2*unreadBytes {
		t.Errorf("of %d bytes, %d were written back and %d bypassed the cache; want all but the first extent", s.size.Load(), next, uncached)
	}
}
