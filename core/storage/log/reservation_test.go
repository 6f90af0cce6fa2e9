package log

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/test/must"
)

// TestFullQueueHoldsAppendsBack stalls the disk and expects appends to block instead of filling memory. An append
// larger than the queue is admitted on its own.
func TestFullQueueHoldsAppendsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &gateFS{FS: disktest.New()}
		w := openCommitted(t, fsys, 3, func(c *wal.CommitConfig) { c.QueueBytes = 1000 })
		release := fsys.hold()
		var done atomic.Int64
		var wg sync.WaitGroup
		for _, l := range w.logs {
			wg.Go(func() {
				for range 20 {
					mustAppend(t, l, 0, batchOf(1, "r", 1))
					done.Add(1)
				}
			})
			synctest.Wait()
		}
		if bytes := w.queued(); bytes == 0 || bytes > 1000 || done.Load() >= 60 {
			t.Errorf("%d appends of %d bytes proceeded while the disk was stalled", done.Load(), bytes)
		}
		release()
		wg.Wait()
		big := batchOf(1, strings.Repeat("x", 5000), 1)
		mustAppend(t, w.logs[0], 0, big)
		mustSync(t, w.logs[0])
		if n := w.queued(); n != 0 {
			t.Errorf("%d bytes are still queued, want 0", n)
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
}

// copyInto appends as a follower does.
func copyInto(l *Log, batches []byte) (Appended, error) {
	room, err := l.Reserve(len(batches), nil)
	if err != nil {
		return Appended{}, err
	}
	defer room.Release()
	return l.AppendAsFollower(batches, &room)
}

// TestReserveWaits checks that followers reserve space before taking any lock, and signal that they are waiting.
func TestReserveWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := &gateFS{FS: disktest.New()}
		w := openCommitted(t, fsys, 1, func(c *wal.CommitConfig) { c.QueueBytes = 1000 })
		l := w.logs[0]
		release := fsys.hold()
		var waits atomic.Bool
		const batches = 100
		done := make(chan error, 1)
		go func() {
			done <- func() error {
				for range batches {
					b := batchOf(1, "r", 1)
					b.SetBaseOffset(l.End())
					room, err := l.Reserve(2*len(b), func() { waits.Store(true) }) // reserve more than the append needs
					if err != nil {
						return err
					}
					if _, err := l.AppendAsFollower(b, &room); err != nil {
						return err
					}
					room.Release()
				}
				return nil
			}()
		}()
		synctest.Wait()
		if end := l.End(); end == 0 || end == batches || !waits.Load() {
			t.Errorf("%d records were accepted while the disk was stalled", end)
		}
		release()
		if err := <-done; err != nil {
			t.Error(err)
		}
		mustSync(t, l)
		room, err := l.Reserve(100, nil)
		if err != nil || w.queued() != 100 {
			t.Errorf("%d bytes are counted: %v", w.queued(), err)
		}
		room.Release()
		room.Release()
		if n := w.queued(); n != 0 {
			t.Errorf("%d bytes are still queued, want 0", n)
		}
		if err := w.close(); err != nil {
			t.Error(err)
		}
	})
}

// TestRejectedAppendsReleaseReservations counts the bytes that were admitted but never queued.
func TestRejectedAppendsReleaseReservations(t *testing.T) {
	w := openCommitted(t, disktest.New(), 1, nil)
	l := w.logs[0]
	b := producerBatchOf(1, "r", 7, 0, 0)
	mustAppend(t, l, 0, append([]byte(nil), b...))
	mustAppend(t, l, 0, append([]byte(nil), b...)) // a duplicate
	if _, err := l.AppendAsLeader(0, producerBatchOf(1, "r", 7, 0, 9), AppendOptions{}); err == nil {
		t.Error("a gap in the sequence was accepted")
	}
	mustSync(t, l)
	if n := w.queued(); n != 0 {
		t.Errorf("%d bytes are still queued, want 0", n)
	}
	if err := w.close(); err != nil {
		t.Error(err)
	}
}

// The sync mode may change between a reservation and its append, in either direction.
func TestReservationAcrossAModeChange(t *testing.T) {
	for _, modes := range [][2]SyncMode{{SyncOS, SyncAlways}, {SyncAlways, SyncOS}} {
		w := openCommitted(t, disktest.New(), 1, nil)
		l, b, cfg := w.logs[0], batchOf(1, "r", 1), DefaultConfig()
		cfg.Sync = modes[0]
		must.NoError(t, l.Reconfigure(cfg))
		res, err := l.Reserve(len(b), nil)
		must.NoError(t, err)
		cfg.Sync = modes[1]
		must.NoError(t, l.Reconfigure(cfg))
		_, err = l.AppendAsFollower(b, &res)
		must.NoError(t, err)
		must.NoError(t, w.c.Commit())
		if n := w.queued(); n != 0 {
			t.Errorf("modes %v: %d bytes are still queued, want 0", modes, n)
		}
		must.NoError(t, w.close())
	}
}
