package wal

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/quorate/quorate/core/wal/disk/disktest"
)

// syncable is a member that can be synced in place.
type syncable struct {
	member
	end     int64
	tries   atomic.Int64
	trySync func() (bool, error)
}

func (s *syncable) TrySync() (bool, error) {
	s.tries.Add(1)
	return s.trySync()
}

func (s *syncable) append(frames int, lazy bool) {
	for range frames {
		s.Append(&Reservation{more: true}, Place{0, s.end * batchSize}, batchAt(s.end), s.end+1, lazy)
		s.end++
	}
}

// withSyncables runs f with n logs, for which a sync in place must save four frames. Only f starts rounds.
func withSyncables(t *testing.T, n int, f func(*testing.T, *Committer, []*syncable)) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultCommitConfig()
		cfg.DataDir, cfg.Dir, cfg.SegmentBytes, cfg.SizeBytes = "/data", "/data/wal", 64*block, 256*block
		cfg.InPlaceBytes, cfg.PartBytes, cfg.SyncInterval = 4*batchSize, 3*batchSize, time.Hour
		c, err := OpenCommitter(cfg, flatLogs{}, slog.New(slog.DiscardHandler), WithCommitFS(disktest.New()))
		check(t, err)
		defer c.Close()
		c.limit = newRoundLimit(cfg.PartBytes, true)
		logs := make([]*syncable, n)
		for i := range logs {
			s := &syncable{trySync: func() (bool, error) { return true, nil }}
			s.Participant = c.Join(Owner{Partition: int32(i)}, "/data")
			check(t, s.Attach(s, NoPoint))
			logs[i] = s
		}
		f(t, c, logs)
	})
}

func framesInRing(c *Committer) int { return int(testutil.ToFloat64(c.metrics.frames)) }

func TestWhichFramesSkipTheCommitLog(t *testing.T) {
	for name, tc := range map[string]struct {
		first, second     int // frames
		awaited, declines bool
		inRing            int
	}{
		"two busy logs":                   {first: 5, second: 9, inRing: 2},
		"a busy and a quiet log":          {first: 9, second: 4, inRing: 5},
		"two quiet logs":                  {first: 4, second: 4, inRing: 8},
		"less than half would be saved":   {first: 5, second: 4, inRing: 9},
		"a producer waits for the second": {first: 9, second: 1, awaited: true, inRing: 10},
		"the second declines":             {first: 9, second: 9, declines: true, inRing: 10},
	} {
		t.Run(name, func(t *testing.T) {
			withSyncables(t, 2, func(t *testing.T, c *Committer, logs []*syncable) {
				logs[1].trySync = func() (bool, error) { return !tc.declines, nil }
				logs[0].append(tc.first, true)
				logs[1].append(tc.second, !tc.awaited)
				check(t, c.Commit())
				equal(t, "frames in the ring", framesInRing(c), tc.inRing)
				equal(t, "bytes in place", int64(testutil.ToFloat64(c.metrics.inPlaceBytes)), int64(tc.first+tc.second-tc.inRing)*batchSize)
				equal(t, "reserved bytes", c.Stats().QueuedBytes, 0)
				equal(t, "bytes in the queue", c.queue.bytes, 0)
				for _, l := range logs {
					equal(t, "durable end", l.durable.Load(), l.end)
				}
			})
		})
	}
}

func TestAppendsDuringASyncInPlaceFormTheNextBacklog(t *testing.T) {
	withSyncables(t, 1, func(t *testing.T, c *Committer, logs []*syncable) {
		l := logs[0]
		l.append(9, true)
		l.trySync = func() (bool, error) { l.append(2, true); return true, nil }
		check(t, c.Commit())
		equal(t, "durable end", l.durable.Load(), 9)
		check(t, c.Commit())
		equal(t, "durable end after another commit", l.durable.Load(), 11)
	})
}

func TestEachSyncInPlaceFreesItsOwnQueueSpace(t *testing.T) {
	withSyncables(t, 2, func(t *testing.T, c *Committer, logs []*syncable) {
		logs[0].append(9, true)
		logs[1].append(6, true)
		logs[1].trySync = func() (bool, error) {
			synctest.Wait()
			equal(t, "queued during the slower sync", c.Stats().QueuedBytes, (1+6)*batchSize)
			return true, nil
		}
		check(t, c.Commit())
		equal(t, "slower syncs", logs[1].tries.Load(), 1)
	})
}

func TestSlowSyncsLeaveTheRestToTheCommitLog(t *testing.T) {
	withSyncables(t, 10, func(t *testing.T, c *Committer, logs []*syncable) {
		for _, l := range logs {
			l.trySync = func() (bool, error) { time.Sleep(maxInPlaceTime); return true, nil }
			l.append(5, true)
		}
		check(t, c.Commit())
		equal(t, "frames in the ring", framesInRing(c), 10*5-calmParallel*4)
	})
}

func TestFailedSyncInPlaceIsPermanent(t *testing.T) {
	withSyncables(t, 1, func(t *testing.T, c *Committer, logs []*syncable) {
		logs[0].trySync = func() (bool, error) { return false, syscall.EIO }
		logs[0].append(9, true)
		for range 2 {
			if err := c.Commit(); !errors.Is(err, ErrFailed) || !errors.Is(err, syscall.EIO) {
				t.Errorf("got %v, want ErrFailed with its cause", err)
			}
		}
		equal(t, "syncs", logs[0].tries.Load(), 1)
		equal(t, "durable end", logs[0].durable.Load(), 0)
	})
}

func TestSyncsInPlaceStopForAWaitingProducer(t *testing.T) {
	withSyncables(t, 3, func(t *testing.T, c *Committer, logs []*syncable) {
		c.cfg.SyncParallel = 1
		logs[0].trySync = func() (bool, error) { logs[2].append(1, false); return true, nil }
		logs[0].append(9, true)
		logs[1].append(9, true)
		check(t, c.Commit())
		equal(t, "frames in the ring", framesInRing(c), 1+9)
	})
}

func TestSlowSyncsInPlacePause(t *testing.T) {
	withSyncables(t, 1, func(t *testing.T, c *Committer, logs []*syncable) {
		logs[0].trySync = func() (bool, error) { time.Sleep(time.Second); return true, nil }
		for range 2 * paceWindow {
			logs[0].append(9, true)
			check(t, c.Commit())
		}
		if n := logs[0].tries.Load(); n == 0 || n > paceWindow {
			t.Errorf("%d slow syncs, want 1 to %d", n, paceWindow)
		}
	})
}

func TestBacklogConsumesTheRequestForARound(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.c.inPlace.least = 1
		m.queue(0)
		m.queue(1)
		equal(t, "requests at SyncIntervalBytes", len(m.c.atOnce), 1)
		check(t, m.c.Commit())
		equal(t, "requests after the commit", len(m.c.atOnce), 0)
	}, WithManualSteps())
}
