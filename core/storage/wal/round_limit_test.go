package wal

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/protocol/record"
)

// These tests run on simulated time.

const (
	slowQueueBytes = 1 << 20
	slowByteTime   = 100 * time.Nanosecond
	slowQueueTime  = slowQueueBytes * slowByteTime // to write a full queue
	fastSync       = 100 * time.Microsecond
)

// slowRing is a disk on which the commit log's writes and syncs take time.
type slowRing struct {
	disk.FS
	syncTime, writeLatency atomic.Int64 // each a time.Duration
}

func (d *slowRing) OpenFile(name string, flag int) (disk.File, error) {
	f, err := d.FS.OpenFile(name, flag)
	if err != nil || flag&disk.Direct == 0 {
		return f, err
	}
	return slowFile{f, d}, nil
}

type slowFile struct {
	disk.File
	ring *slowRing
}

func (f slowFile) WritevAt(pieces [][]byte, off int64) (int64, error) {
	n, err := f.File.WritevAt(pieces, off)
	time.Sleep(time.Duration(f.ring.writeLatency.Load()) + time.Duration(n)*slowByteTime)
	return n, err
}

func (f slowFile) Sync() error {
	time.Sleep(time.Duration(f.ring.syncTime.Load()))
	return f.File.Sync()
}

// withSlowRing runs f with a committer whose queue holds 32 parts, as by default.
func withSlowRing(t *testing.T, syncTime, writeLatency time.Duration, f func(*testing.T, *member, *slowRing)) {
	synctest.Test(t, func(t *testing.T) {
		cfg := DefaultCommitConfig()
		cfg.DataDir, cfg.Dir = "/data", "/data/wal"
		cfg.QueueBytes, cfg.SyncIntervalBytes, cfg.PartBytes = slowQueueBytes, slowQueueBytes/2, slowQueueBytes/32
		d := &slowRing{FS: disktest.New()}
		d.syncTime.Store(int64(syncTime))
		d.writeLatency.Store(int64(writeLatency))
		c, err := OpenCommitter(cfg, flatLogs{}, slog.New(slog.DiscardHandler), WithCommitFS(d))
		check(t, err)
		m := &member{t: t, Participant: new(Participant).Join(c, Owner{}, "/data")}
		check(t, m.Attach(m, NoPoint))
		f(t, m, d)
		time.Sleep(time.Minute) // Close would wait for a round on a mutex, which stops the simulated clock
		check(t, c.Close())
	})
}

// burst lazily appends at least n bytes, and waits until they are durable. It calls appended, if set, in between.
func (m *member) burst(n int, appended func()) (longestWait time.Duration) {
	b := record.NewBuilder()
	b.Add(0, nil, make([]byte, 1000))
	batch, end := b.Bytes(), m.durable.Load()
	var atRisk int64
	for sent := 0; sent < n; sent += len(batch) {
		asked := time.Now()
		r, err := m.Reserve(len(batch), nil)
		check(m.t, err)
		longestWait = max(longestWait, time.Since(asked))
		end++
		m.Append(&r, nil, Place{}, batch, end, true)
		atRisk = max(atRisk, (end-m.durable.Load())*int64(len(batch)))
	}
	if atRisk > slowQueueBytes {
		m.t.Errorf("a power cut could have lost %d bytes, want at most %d", atRisk, slowQueueBytes)
	}
	if appended != nil {
		appended()
	}
	check(m.t, m.Await(m.t.Context(), func() (bool, error) { return m.durable.Load() == end, nil }))
	return longestWait
}

func TestLazyAppendsWaitForASmallPartOfAFullQueue(t *testing.T) {
	withSlowRing(t, fastSync, 0, func(t *testing.T, m *member, _ *slowRing) {
		m.burst(1, nil) // a small round reveals the disk's latency
		if got, want := m.burst(2*slowQueueBytes, nil), slowQueueTime/16; got == 0 || got > want {
			t.Errorf("the longest wait was %v, want one of at most %v", got, want)
		}
	})
}

func TestRoundsGrowWithTheirFixedCost(t *testing.T) {
	for name, cost := range map[string]struct{ sync, write time.Duration }{
		"slow syncs":      {sync: 10 * time.Millisecond},
		"network storage": {write: 10 * time.Millisecond},
	} {
		withSlowRing(t, cost.sync, cost.write, func(t *testing.T, m *member, _ *slowRing) {
			began := time.Now()
			m.burst(2*slowQueueBytes, nil)
			if share := float64(2*slowQueueTime) / float64(time.Since(began)); share < 0.5 {
				t.Errorf("%s: appends got %.0f %% of the disk's bandwidth, want at least 50 %%", name, 100*share)
			}
		})
	}
}

func TestBacklogTakesFewSyncsOnceTheyBecomeSlow(t *testing.T) {
	withSlowRing(t, fastSync, 0, func(t *testing.T, m *member, d *slowRing) {
		m.burst(1, nil) // or one round would empty the queue, and the next could be too small to count
		var slowSince time.Time
		m.burst(2*slowQueueBytes, func() {
			d.syncTime.Store(int64(time.Second))
			slowSince = time.Now()
		})
		if syncs := time.Since(slowSince) / time.Second; syncs > 3 {
			t.Errorf("a full queue took %d slow syncs, want at most 3", syncs)
		}
	})
}

func TestRoundLimit(t *testing.T) {
	l := newRoundLimit(100, false)
	l.observe(99, time.Millisecond, time.Hour)
	equal(t, "after a small round", l.bytes, 0)
	l.observe(100, 3*time.Millisecond, time.Second)
	equal(t, "after one slow sync", l.bytes, 0)
	l.observe(100, 3*time.Millisecond, 2*time.Millisecond)
	equal(t, "after 2 ms of transfer and 3 ms of overhead", l.bytes, 300)
	l.observe(100, 0, 0)
	equal(t, "after a round that took no time", l.bytes, 0)

	l = newRoundLimit(100, true)
	l.observe(100, 0, time.Hour)
	equal(t, "with manual steps", l.bytes, 300)
}
