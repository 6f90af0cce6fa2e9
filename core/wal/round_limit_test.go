package wal

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/core/wal/disk/disktest"
	"github.com/quorate/quorate/protocol/record"
)

// These tests run on simulated time.

const (
	slowQueueBytes = 1 << 20
	slowByteTime   = 100 * time.Nanosecond // writing a full queue takes 105 ms
)

// slowRing is a disk on which the commit log's writes and syncs take time.
type slowRing struct {
	disk.FS
	syncTime time.Duration
}

func (d slowRing) OpenFile(name string, flag int) (disk.File, error) {
	f, err := d.FS.OpenFile(name, flag)
	if err != nil || flag&disk.Direct == 0 {
		return f, err
	}
	return slowFile{f, d.syncTime}, nil
}

type slowFile struct {
	disk.File
	syncTime time.Duration
}

func (f slowFile) WritevAt(pieces [][]byte, off int64) (int64, error) {
	n, err := f.File.WritevAt(pieces, off)
	time.Sleep(time.Duration(n) * slowByteTime)
	return n, err
}

func (f slowFile) Sync() error {
	time.Sleep(f.syncTime)
	return f.File.Sync()
}

// burstResult describes lazy appends at full speed.
type burstResult struct {
	longestWait time.Duration
	bandwidth   float64 // the share of the time in which the disk wrote the appends
}

// secondBurst measures a burst that follows another burst and a single append.
func secondBurst(t *testing.T, syncTime time.Duration) (result burstResult) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultCommitConfig()
		cfg.DataDir, cfg.Dir = "/data", "/data/wal"
		cfg.QueueBytes, cfg.SyncIntervalBytes, cfg.LazyRoundBytes = slowQueueBytes, slowQueueBytes/2, slowQueueBytes/32
		c, err := OpenCommitter(cfg, flatLogs{}, slog.New(slog.DiscardHandler), WithCommitFS(slowRing{disktest.New(), syncTime}))
		check(t, err)
		defer c.Close()
		m := &member{t: t, Participant: c.Join(Owner{}, "/data")}
		check(t, m.Attach(m, NoPoint))

		m.burst(2 * slowQueueBytes)
		m.burst(1)
		result = m.burst(2 * slowQueueBytes)
	})
	return result
}

// burst lazily appends at least n bytes, and waits until they are durable.
func (m *member) burst(n int) (result burstResult) {
	b := record.NewBuilder()
	b.Add(0, nil, make([]byte, 1000))
	batch, end, began := b.Bytes(), m.durable.Load(), time.Now()
	for sent := 0; sent < n; sent += len(batch) {
		asked := time.Now()
		r, err := m.Reserve(len(batch), nil)
		check(m.t, err)
		result.longestWait = max(result.longestWait, time.Since(asked))
		end++
		m.Append(&r, Place{}, batch, end, true)
		if lost := (end - m.durable.Load()) * int64(len(batch)); lost > slowQueueBytes {
			m.t.Fatalf("a power cut would lose %d bytes, want at most %d", lost, slowQueueBytes)
		}
	}
	check(m.t, m.Await(m.t.Context(), func() (bool, error) { return m.durable.Load() == end, nil }))
	result.bandwidth = float64(time.Duration(n)*slowByteTime) / float64(time.Since(began))
	return result
}

func TestLazyAppendsWaitForASmallPartOfAFullQueue(t *testing.T) {
	if got, want := secondBurst(t, 100*time.Microsecond).longestWait, slowQueueBytes*slowByteTime/16; got == 0 || got > want {
		t.Errorf("the longest wait was %v, want one of at most %v", got, want)
	}
}

func TestLazyRoundsGrowIfSyncsAreSlow(t *testing.T) {
	if got := secondBurst(t, 10*time.Millisecond).bandwidth; got < 0.55 {
		t.Errorf("appends got %.0f %% of the disk's bandwidth, want at least 55 %%", 100*got)
	}
}

func TestRoundLimit(t *testing.T) {
	cfg := CommitConfig{LazyRoundBytes: 100, QueueBytes: 1000}
	l := newRoundLimit(cfg, false)
	equal(t, "at first", l.bytes, 1000)
	l.observe(100, 2*time.Millisecond, 3*time.Millisecond)
	equal(t, "after a slow sync", l.bytes, 300)
	l.observe(99, time.Millisecond, 0)
	equal(t, "after a small round", l.bytes, 300)
	l.observe(100, time.Millisecond, 0)
	equal(t, "after a fast sync", l.bytes, 100)
	l.observe(100, 0, time.Hour)
	equal(t, "after a stall", l.bytes, 1000)

	l = newRoundLimit(cfg, true)
	l.observe(100, 0, time.Hour)
	equal(t, "with manual steps", l.bytes, 100)
}
