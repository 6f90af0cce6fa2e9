package wal

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/consensus/sdk/directbuffer"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/protocol/record"
)

// These tests drive a Participant directly, without a partition log.

const block = 4096

// member is a participant that counts the calls of its hooks. It never writes segments itself.
type member struct {
	*Participant
	syncErr error // returned by Checkpoint
	t       *testing.T
	fsys    *disktest.FS

	durable, notified, synced atomic.Int64
	bypassed                  atomic.Bool
}

// flatLogs keeps the segments of all logs in /data.
type flatLogs struct{ start int64 }

func (flatLogs) Find(disk.FS, Owner) (string, bool, error) { return "/data", true, nil }
func (l flatLogs) Start(disk.FS, string) (int64, error)    { return l.start, nil }
func (flatLogs) Segment(dir string, base int64) string     { return fmt.Sprintf("%s/%d.log", dir, base) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func batchAt(offset int64) record.Batch {
	b := record.NewBuilder()
	b.Add(0, nil, nil)
	batch := record.Batch(b.Bytes())
	batch.SetBaseOffset(offset)
	return batch
}

func (m *member) Committed(end int64) { m.durable.Store(end) }
func (m *member) OnDurable()          { m.notified.Add(1) }
func (m *member) Fail(error)          {}
func (m *member) Bypassed(int64) bool { return m.bypassed.Load() }

func (m *member) Checkpoint() error {
	m.synced.Add(1)
	return m.syncErr
}

var batchSize = int64(len(batchAt(0)))

// withMember runs f in a synctest bubble. Each round fills one of the ring's four files.
func withMember(t *testing.T, f func(*testing.T, *member), opts ...CommitOption) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultCommitConfig()
		cfg.DataDir, cfg.Dir, cfg.SegmentBytes, cfg.SizeBytes = "/data", "/data/wal", block, 4*block
		cfg.SyncIntervalBytes, cfg.QueueBytes, cfg.OpenFiles = 2*batchSize, 100, 1
		m := &member{t: t, fsys: disktest.New()}
		c, err := OpenCommitter(cfg, flatLogs{}, slog.New(slog.DiscardHandler), append(opts, WithCommitFS(m.fsys))...)
		check(t, err)
		defer c.Close()
		m.Participant = new(Participant).Join(c, Owner{}, "/data")
		check(t, m.Attach(m, NoPoint))
		f(t, m)
	})
}

// queue lazily appends the record at an offset. Segments hold ten records.
func (m *member) queue(offset int64) {
	m.Append(&Reservation{}, nil, Place{offset - offset%10, offset % 10 * batchSize}, batchAt(offset), offset+1, true)
	synctest.Wait()
}

// commit commits each offset in a round of its own.
func (m *member) commit(offsets ...int64) {
	for _, offset := range offsets {
		m.queue(offset)
		check(m.t, m.c.Commit())
		synctest.Wait()
	}
}

// failDisk makes every sync fail.
func (m *member) failDisk() {
	m.fsys.Fail = func(op, _ string) error {
		if op == "sync" {
			return syscall.EIO
		}
		return nil
	}
}

func TestLazyAppendsWaitForEnoughBytesOrAWaiter(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.queue(0)
		equal(t, "durable end after one batch", m.durable.Load(), 0)
		m.queue(1)
		equal(t, "durable end at SyncIntervalBytes", m.durable.Load(), 2)
		equal(t, "notifications", m.notified.Load(), 1)
		m.queue(2)
		polls := 0
		check(t, m.Await(t.Context(), func() (bool, error) { polls++; return m.durable.Load() == 3, nil }))
		equal(t, "polls for one round", polls, 2)
	})
}

func TestReserveWaitsOnlyBeyondQueueBytes(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		var waits atomic.Int32
		reserve := func(n int) Reservation {
			r, err := m.Reserve(n, func() { waits.Add(1) })
			equal(t, "error", err, nil)
			return r
		}
		oversized := reserve(1000) // an empty queue admits any size
		m.Append(&oversized, nil, Place{}, batchAt(0), 1, false)
		oversized.Release()
		oversized.Release()
		synctest.Wait()
		equal(t, "queued after the round", m.c.Stats().QueuedBytes, 0)

		first, _ := reserve(60), reserve(40)
		go reserve(1)
		synctest.Wait()
		equal(t, "waits", waits.Load(), 1)
		equal(t, "queued while full", m.c.Stats().QueuedBytes, 100)
		first.Release()
		synctest.Wait()
		equal(t, "queued after a release", m.c.Stats().QueuedBytes, 41)
	})
}

func TestSmallReservationsCannotOvertakeALargeOne(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		first, err := m.Reserve(60, nil)
		check(t, err)
		for _, n := range []int{50, 1} {
			go func() {
				_, err := m.Reserve(n, nil)
				equal(t, "error", err, nil)
			}()
			synctest.Wait()
			equal(t, "queued while the large one waits", m.c.Stats().QueuedBytes, 60)
		}
		first.Release()
		equal(t, "queued after a release", m.c.Stats().QueuedBytes, 51)
	})
}

func TestLazyAppendIsCommittedAtOnceIfOthersWaitForItsSpace(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		first, err := m.Reserve(int(batchSize), nil)
		check(t, err)
		go func() {
			_, err := m.Reserve(100, nil)
			equal(t, "error", err, nil)
		}()
		synctest.Wait()
		m.Append(&first, nil, Place{}, batchAt(0), 1, true)
		synctest.Wait()
		equal(t, "durable end", m.durable.Load(), 1)
		equal(t, "queued", m.c.Stats().QueuedBytes, 100)
	})
}

func TestFullRingBlocksUntilACheckpoint(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.commit(0, 1, 2)
		equal(t, "three files", m.c.Stats(), Stats{UsedBytes: 3 * block, Reclaimable: true})
		m.commit(3)
		equal(t, "four files", m.c.Stats(), Stats{UsedBytes: 4 * block, Reclaimable: true, Blocked: true})
		check(t, m.c.Checkpoint())
		equal(t, "after the checkpoint", m.c.Stats(), Stats{UsedBytes: block})
		check(t, m.c.CheckpointAll())
		check(t, m.Floor(10))
		equal(t, "after a floor with no frames to invalidate", m.c.Stats(), Stats{})
	}, WithManualSteps())
}

func TestFullRingIsAnUnfinishedStep(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.commit(0, 1, 2, 3)
		time.Sleep(time.Minute)
		rounds, oldest := m.c.Progress()
		equal(t, "rounds", rounds, 4)
		equal(t, "while the ring is full", oldest, time.Minute)
		check(t, m.c.Checkpoint())
		_, oldest = m.c.Progress()
		equal(t, "after the checkpoint", oldest, 0)
	}, WithManualSteps())
}

func TestCheckpointWaitsForItsIntervalUnlessHalfTheRingIsFull(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		m.commit(0, 1)
		equal(t, "syncs with one full file", m.synced.Load(), 0)
		time.Sleep(m.c.cfg.CheckpointInterval + 1)
		equal(t, "syncs after the interval", m.synced.Load(), 1)
		m.commit(2, 3)
		equal(t, "syncs with two full files", m.synced.Load(), 2)
	})
}

func TestFlushSyncsOnlyLogsThatBypassTheCommitLog(t *testing.T) {
	withMember(t, func(t *testing.T, m *member) {
		check(t, m.c.FlushLogs())
		equal(t, "syncs", m.synced.Load(), 0)
		m.bypassed.Store(true)
		check(t, m.c.FlushLogs())
		equal(t, "syncs after bypassing", m.synced.Load(), 1)
	}, WithManualSteps())
}

func TestDiskErrorsArePermanent(t *testing.T) {
	for name, breakDisk := range map[string]func(*member){
		"the ring": (*member).failDisk,
		"a log":    func(m *member) { m.syncErr = syscall.EIO },
	} {
		withMember(t, func(t *testing.T, m *member) {
			m.queue(0)
			breakDisk(m)
			first := m.c.CheckpointAll()
			m.fsys.Fail = nil
			_, later := m.Reserve(1, nil)
			if !errors.Is(first, syscall.EIO) || !errors.Is(later, ErrFailed) {
				t.Errorf("failed sync of %s: got %v, and later %v", name, first, later)
			}
		}, WithManualSteps())
	}
}

func TestUnusedWriteBuffersAreFreed(t *testing.T) {
	withMember(t, func(t *testing.T, _ *member) {
		var all [][]byte
		for b := directbuffer.Buffers.Get(); b != nil; b = directbuffer.Buffers.Get() {
			all = append(all, b)
		}
		if len(all) == 0 {
			t.Skip("this system lends no buffers")
		}
		last := all[len(all)-1][:1] // no other test holds a part of its page
		last[0] = 1
		for _, b := range all {
			directbuffer.Buffers.Put(b)
		}
		for _, want := range []byte{1, 0} {
			time.Sleep(trimInterval)
			synctest.Wait()
			equal(t, "the buffer's first byte", last[0], want)
		}
	})
}
