package log

import (
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/core/storage/wal/waltest"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

// These flags match those in package ring. The default suits everyday runs; use 10000 or more to find rare failures.
var (
	crashPoints = flag.Uint64("crash.points", 600, "how many power cuts TestLogCrash and TestCommitCrash try each")
	crashSeed   = flag.Uint64("crash.seed", 0, "the seed of the first power cut")
)

// TestCommitCrash runs random operations on logs that share a commit log, cuts the power at a random file system call
// and reopens everything. No committed record may be lost, duplicated or reordered.
//
//test:gate -crash.points=3000
//test:stress -crash.points=10000 -crash.seed=${SEED}
func TestCommitCrash(t *testing.T) {
	slow.Test(t)
	cuts := uint64(0)
	for seed := *crashSeed; cuts < *crashPoints; seed++ {
		w := newCrashWorld(t, seed)
		replayable(t, seed, crashFlags, w.run)
		cuts += w.cuts
	}
}

// TestBusyCommitCrash is TestCommitCrash with the committer's own goroutines, which run rounds, checkpoints and syncs
// of many logs concurrently with the appends.
//
//test:gate -crash.points=3000
//test:stress -crash.points=10000 -crash.seed=${SEED}
func TestBusyCommitCrash(t *testing.T) {
	slow.Test(t)
	cuts := uint64(0)
	for seed := *crashSeed; cuts < (*crashPoints+3)/4; seed++ {
		w := newCrashWorld(t, seed)
		w.busy = true
		again := fmt.Sprintf("seed %d reproduces the operations but not the scheduling, so it may take many runs", seed)
		holds(t, again, "-count=100 -failfast", fmt.Sprintf(crashFlags, seed), func() {
			w.run()
			w.halt()
		})
		cuts += w.cuts
	}
}

// TestInPlaceCrash mixes small appends with large ones that are written once, on a disk that tears blocks. With odd
// seeds the committer is busy.
//
//test:gate -crash.points=1200
//test:stress -crash.points=10000 -crash.seed=${SEED}
func TestInPlaceCrash(t *testing.T) { crashInPlace(t, false) }

// TestPoolCrash is TestInPlaceCrash during a burst, whose syncs leave a segment's last block in memory.
//
//test:gate -crash.points=1200
//test:stress -crash.points=10000 -crash.seed=${SEED}
func TestPoolCrash(t *testing.T) { crashInPlace(t, true) }

func crashInPlace(t *testing.T, burst bool) {
	slow.Test(t)
	cuts, pooled := uint64(0), 0
	for seed := *crashSeed; cuts < *crashPoints; seed++ {
		w := newCrashWorld(t, seed)
		w.inPlace, w.burst, w.busy = true, burst, seed%2 == 1
		for _, m := range w.logs {
			m.padding, m.cfg.SegmentBytes = 2*waltest.Block, 8*waltest.Block
			if burst && seed%16 < 2 { // slow, but these segments span several buffers
				m.padding, m.cfg.SegmentBytes = filecache.MaxTail/4, 3*filecache.MaxTail
			}
		}
		w.logs[0].cfg.Sync, w.logs[1].cfg.Sync = SyncAlways, SyncAlways
		again := fmt.Sprintf("seed %d reproduces the operations, and the scheduling too if it is even", seed)
		holds(t, again, "-count=100 -failfast", fmt.Sprintf(crashFlags, seed), func() {
			w.run()
			w.halt()
		})
		cuts += w.cuts
		pooled += w.pooled
	}
	if burst && pooled == 0 {
		t.Error("the pool was never in use")
	}
}

// crashWorld is a set of logs and their committer. Unless busy is set, the committer runs only on request, so the seed
// determines the whole run.
type crashWorld struct {
	t    *testing.T
	rnd  *rand.Rand
	fs   *disktest.FS
	c    *wal.Committer
	logs []*crashModel
	cuts uint64
	busy bool // the committer runs in the background

	inPlace bool // large appends are written once, and power cuts tear blocks
	burst   bool // most appends go through the pool
	pooled  int  // steps that found the last append in the pool
}

func newCrashWorld(t *testing.T, seed uint64) *crashWorld {
	w := &crashWorld{t: t, rnd: rand.New(rand.NewPCG(seed, 13)), fs: disktest.New()}
	if w.rnd.IntN(2) == 0 {
		w.fs.Apart = "/data/wal"
	}
	lazy := w.rnd.IntN(3) == 0 // rounds of several parts need lazy appends
	for i := range 3 {
		m := &crashModel{
			t: t, seed: seed, rnd: w.rnd, fs: w.fs, cfg: smallConfig(),
			now: time.UnixMilli(1_000_000), next: map[int64]int32{},
			dir: fmt.Sprintf("/data/t-%d", i), sync: w.flush,
		}
		switch n := w.rnd.IntN(5); {
		case n == 0 || lazy:
			m.cfg.Sync = SyncInterval // waiting callers make no difference
		case n == 1:
			m.cfg.Sync = SyncOS
		}
		w.logs = append(w.logs, m)
	}
	return w
}

func (w *crashWorld) run() {
	for range 6 {
		w.halt()
		if w.fs.Budget = w.rnd.IntN(500); w.rnd.IntN(4) == 0 {
			w.fs.Budget = w.rnd.IntN(40)
		}
		if w.rnd.IntN(3) == 0 {
			w.fs.FailAfter = w.rnd.IntN(200)
		}
		for alive := w.open(); alive; alive = w.step() {
			continue
		}
		w.cuts++
		w.halt()
		if w.fs.Failed || w.rnd.IntN(5) == 0 {
			w.fs.Kill()
		} else {
			w.crash()
		}
		if w.rnd.IntN(2) == 0 {
			w.fs.Budget = w.rnd.IntN(60) // crash again during recovery
			if w.open() && !w.busy {
				w.fs.Budget = -1
			}
			w.halt()
			w.crash()
		}
		w.fs.Budget = -1
		if w.t.Failed() || !w.open() {
			return
		}
		for _, m := range w.logs {
			m.check()
		}
		if w.rnd.IntN(2) == 0 {
			w.closeAll()
		}
	}
}

// crash loses unsynced data, as a power cut does.
func (w *crashWorld) crash() {
	if !w.inPlace {
		w.fs.Crash(w.rnd)
		return
	}
	unsynced := w.fs.Unsynced(waltest.Block)
	w.fs.Crash(w.rnd)
	_, err := waltest.Tear(w.fs, "/data/wal", func(o wal.Owner, base int64) (string, []int64) {
		path := logfile.Name(w.logs[o.Partition].dir, base, logfile.LogSuffix)
		return path, unsynced[path]
	})
	must.NoError(w.t, err)
}

// halt cuts the power if it is still on, and waits for a busy committer's goroutines.
func (w *crashWorld) halt() {
	if w.busy && w.c != nil {
		w.fs.Cut()
		_ = w.c.Close() // the power is off
	}
}

// open opens everything. It returns false after a power cut.
func (w *crashWorld) open() bool {
	w.c = nil
	if err := RemoveDeleted(w.t.Context(), w.fs, "/data"); err != nil {
		return w.survived(err)
	}
	cfg := wal.DefaultCommitConfig()
	cfg.DataDir = "/data"
	cfg.Dir, cfg.SegmentBytes, cfg.SizeBytes = "/data/wal", 3*4096, 12*4096
	cfg.PartBytes = 150 // so that the power also fails between the parts and rounds of one Commit
	if w.inPlace {
		cfg.InPlaceBytes, cfg.SegmentBytes, cfg.SizeBytes = 5000, 16*4096, 64*4096
	}
	opts := []wal.CommitOption{wal.WithCommitFS(w.fs)}
	if w.busy {
		cfg.FlushInterval = time.Millisecond
	} else {
		cfg.SyncParallel = 1
		opts = append(opts, wal.WithManualSteps())
	}
	resolve := func(o wal.Owner) (string, bool) { return fmt.Sprintf("/data/t-%d", o.Partition), true }
	c, err := wal.OpenCommitter(cfg, Directories(resolve), slog.New(slog.DiscardHandler), opts...)
	if err != nil {
		return w.survived(err)
	}
	w.c = c
	files := filecache.NewWithPool(1+w.rnd.IntN(20), testPoolBytes)
	for i, m := range w.logs {
		m.options = []Option{WithCommitter(c, int32(i)), WithFiles(files)}
		m.open()
		if m.log == nil {
			return false
		}
	}
	if w.rnd.IntN(2) == 0 {
		if err := c.SavePoints(); err != nil {
			return w.survived(err)
		}
	}
	return true
}

func (w *crashWorld) survived(err error) bool {
	if !endsProcess(err) {
		w.t.Error(err)
	}
	return false
}

// step performs one operation. It returns false after a power cut.
func (w *crashWorld) step() bool {
	if !w.busy && w.c.Stats().Blocked && !w.do(w.checkpoint) {
		return false
	}
	m := w.logs[w.rnd.IntN(len(w.logs))]
	if w.burst && lastBatchInPool(m.log) {
		w.pooled++
	}
	if w.burst && !w.do(func() error { return setRoute(m.log, filecache.Route(min(w.rnd.IntN(20), 2))) }) {
		return false
	}
	switch n := w.rnd.IntN(100); {
	case n < 85:
		return m.step()
	case n < 90:
		return w.busy || w.do(w.c.Prepare) // a busy committer does this on its own
	case n < 96:
		return w.do(w.checkpoint)
	case n < 97:
		return w.do(func() error { return m.remove() })
	case n < 98:
		return w.do(func() error { return m.relax(SyncMode(w.rnd.IntN(3))) })
	case n < 99:
		return w.busy || w.do(w.flushLogs)
	default:
		return w.do(w.flush)
	}
}

func (w *crashWorld) do(f func() error) bool {
	err := f()
	return err == nil || w.survived(err)
}

func (w *crashWorld) checkpoint() error {
	return w.c.Checkpoint()
}

// flush commits, which makes all writes to the commit log durable.
func (w *crashWorld) flush() error {
	if err := w.c.Commit(); err != nil {
		return err
	}
	for _, m := range w.logs {
		if !m.log.journal.active() {
			continue
		}
		if m.log.Durable() != m.log.End() {
			w.t.Errorf("%s: durable offset is %d after a round, the end is %d", m.dir, m.log.Durable(), m.log.End())
		}
		m.acked = m.log.End()
	}
	return nil
}

// flushLogs syncs the writes that bypass the commit log.
func (w *crashWorld) flushLogs() error {
	if err := w.c.FlushLogs(); err != nil {
		return err
	}
	for _, m := range w.logs {
		if !m.log.journal.active() {
			m.acked = m.log.End()
		}
	}
	return nil
}

// stop closes everything cleanly: nothing is left to replay.
func (w *crashWorld) stop() error {
	for _, m := range w.logs {
		if err := m.log.Close(); err != nil {
			return err
		}
		m.acked = m.log.End()
	}
	return w.c.Close()
}

func (w *crashWorld) closeAll() {
	if err := w.stop(); err != nil {
		w.t.Error(err)
	}
	if !w.open() {
		w.t.Error("cannot reopen the logs after a clean stop")
		return
	}
	for _, m := range w.logs {
		m.check()
	}
}

// remove deletes the log and recreates it for the same topic.
func (m *crashModel) remove() error {
	m.acked, m.start, m.resets = 0, 0, true
	if err := m.log.Delete(); err != nil {
		return err
	}
	m.batches = nil
	m.open()
	if m.log == nil {
		return disktest.ErrPower
	}
	return nil
}

// relax changes when appends are acknowledged.
func (m *crashModel) relax(mode SyncMode) error {
	m.cfg.Sync = mode
	return m.log.Reconfigure(m.cfg)
}
