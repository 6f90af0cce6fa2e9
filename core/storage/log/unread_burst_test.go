package log

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/test/slow"
)

// openBursting opens a log for which every load is a burst.
func openBursting(t *testing.T, fsys disk.FS) *committed {
	return openCached(t, fsys, 1, 1, WithFiles(filecache.New(10)))
}

// burstBatch is the batch that a burst writes at offset.
func burstBatch(offset int64) []byte {
	b := batchOf(1, strings.Repeat(fmt.Sprintf("%04d", offset), 25<<10), 1)
	b.SetBaseOffset(offset)
	b.SetLeaderEpoch(0)
	return b
}

// appendBurst copies n batches as a follower, and returns how many bytes the segment's file lacked once each was durable.
func appendBurst(t *testing.T, fsys disk.FS, l *Log, n int) (buffered []int64) {
	t.Helper()
	for range n {
		if _, err := l.AppendAsFollower(burstBatch(l.End()), &wal.Reservation{}); err != nil {
			t.Fatal(err)
		}
		mustSync(t, l)
		synctest.Wait()
		stored, err := disk.ReadFile(fsys, l.pub.view.Load().active().name())
		if err != nil {
			t.Fatal(err)
		}
		buffered = append(buffered, l.Size()-int64(len(stored)))
	}
	return buffered
}

func expectBurst(t *testing.T, l *Log, end int64) {
	t.Helper()
	for offset := range end {
		if got, err := l.Read(offset, offset+1, 1, true); err != nil || !bytes.Equal(got, burstBatch(offset)) {
			t.Fatalf("the batch at offset %d of %d differs: %v", offset, end, err)
		}
	}
}

//test:omit race:gate
func TestBurstKeepsABacklogUntilItIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := disktest.New()
		w := openBursting(t, fsys)
		l := w.logs[0]
		if buffered := slices.Max(appendBurst(t, fsys, l, 40)); buffered < filecache.MaxTail || buffered > 2*writeBackBytes {
			t.Errorf("without readers, up to %d bytes were buffered", buffered)
		}
		expectBurst(t, l, l.End())
		appendBurst(t, fsys, l, 12) // the next write-back notices the reader
		if buffered := slices.Max(appendBurst(t, fsys, l, 20)); buffered >= filecache.MaxTail {
			t.Errorf("with a reader, up to %d bytes were buffered", buffered)
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
}

//test:omit race portable mutate
func TestCrashDuringAnUnreadBurst(t *testing.T) {
	slow.Test(t)
	for name, end := range map[string]func(*testing.T, *disktest.FS, *committed){
		"a kill": func(_ *testing.T, fsys *disktest.FS, w *committed) { w.die(fsys) },
		"a power cut": func(_ *testing.T, fsys *disktest.FS, w *committed) {
			w.die(fsys)
			fsys.Crash(rand.New(rand.NewPCG(uint64(w.logs[0].End()), 0)))
		},
		"a failed write": func(t *testing.T, fsys *disktest.FS, w *committed) {
			fsys.FailAfter = 0
			if _, err := w.logs[0].pub.view.Load().active().file.WriteBacklog(true); !errors.Is(err, disktest.ErrDisk) {
				t.Errorf("got %v from the backlog's write, want it to fail", err)
			}
			if err := w.close(); !errors.Is(err, disktest.ErrDisk) {
				t.Errorf("close: got %v, want the failed write", err)
			}
			fsys.Kill()
		},
	} {
		for _, batches := range []int{20, 45} { // before and after a checkpoint
			synctest.Test(t, func(t *testing.T) {
				fsys := disktest.New()
				w := openBursting(t, fsys)
				l := w.logs[0]
				appendBurst(t, fsys, l, batches)
				for appendBurst(t, fsys, l, 1)[0] < filecache.MaxTail {
					if l.End() > 100 {
						t.Fatal("the burst leaves no backlog")
					}
				}
				acked := l.End()
				end(t, fsys, w)
				t.Logf("%s after %d batches", name, acked)
				w = openBursting(t, fsys)
				defer w.die(fsys)
				expectBurst(t, w.logs[0], acked)
			})
		}
	}
}
