package log

import (
	"context"
	"flag"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/protocol/record"
	"github.com/quorate/quorate/test/must"
	"github.com/quorate/quorate/test/slow"
)

func contextOf(*cleanModel) context.Context { return context.Background() }

// drawn implements choices with rapid.
type drawn struct{ t *rapid.T }

func (d drawn) IntN(n int) int { return rapid.IntRange(0, n-1).Draw(d.t, "n") }

// Under any sequence of writes, compactions, truncations, deletions and reopens, on both a leader and its follower: the
// newest record of every key keeps its offset, order is preserved, deleted keys stay deleted, producers can
// continue, aborted records stay hidden, and no transaction hangs.
//
//test:omit race portable mutate
func TestCleanModel(t *testing.T) {
	slow.Test(t)
	rapid.Check(t, func(rt *rapid.T) {
		m := newCleanModel(rt.Fatalf, drawn{rt})
		m.open()
		f := &follower{dir: "/data/t-1", m: m}
		f.open()
		rt.Repeat(map[string]func(*rapid.T){
			"append": func(*rapid.T) { must.NoError(t, m.append()) },
			"burst": func(*rapid.T) {
				for range 12 {
					must.NoError(t, m.append())
				}
			},
			"sync":     func(*rapid.T) { must.NoError(t, m.sync()) },
			"clean":    func(*rapid.T) { must.NoError(t, m.clean(m.log)) },
			"truncate": func(*rapid.T) { must.NoError(t, m.truncate()); f.copy() },
			"start":    func(*rapid.T) { must.NoError(t, m.setStart()) },
			"epoch":    func(*rapid.T) { m.epoch++; must.NoError(t, m.log.StartEpoch(m.epoch)) },
			"restart":  func(*rapid.T) { must.NoError(t, m.close()); m.open() },
			"kill":     func(*rapid.T) { m.acked = m.log.Durable(); m.open() },
			"follow":   func(*rapid.T) { f.copy() },
			"refollow": func(*rapid.T) { must.NoError(t, f.log.Reset(m.log.Start())); f.copy() },
			"clean follower": func(*rapid.T) {
				must.NoError(t, m.sync())
				f.copy()
				must.NoError(t, m.clean(f.log))
				m.check(f.log)
			},
			"damage":           func(*rapid.T) { must.NoError(t, m.sync()); f.copy(); m.damageAndRepair(m.log, f.log) },
			"damage follower":  func(*rapid.T) { must.NoError(t, m.sync()); f.copy(); m.damageAndRepair(f.log, m.log) },
			"restart follower": func(*rapid.T) { must.NoError(t, f.log.Close()); f.open() },
			"wait": func(*rapid.T) {
				f.copy() // a follower that is away for longer than the tombstone retention misses tombstones and markers
				m.now = m.now.Add(time.Duration(10+m.pick.IntN(80)) * time.Minute)
			},
			"": func(*rapid.T) { m.check(m.log) },
		})
	})
}

// follower is a log that copies another one, as core/replication/replica does.
type follower struct {
	dir string
	m   *cleanModel
	log *Log
}

func (f *follower) open() {
	l, err := Open(f.dir, f.m.cfg, slog.New(slog.DiscardHandler), WithFS(f.m.fs), WithTopicID([16]byte{2}),
		WithClock(func() time.Time { return f.m.now }))
	if err != nil {
		f.m.fail("open follower: %v", err)
	}
	f.log = l
}

func (f *follower) copy() {
	leader := f.m.log
	if f.log.End() > leader.End() {
		if err := f.log.Truncate(leader.End()); err != nil {
			f.m.fail("truncate follower: %v", err)
		}
	}
	for f.log.End() < leader.End() {
		if f.log.End() < leader.Start() {
			if err := f.log.Reset(leader.Start()); err != nil {
				f.m.fail("reset follower: %v", err)
			}
			continue
		}
		b, err := leader.Read(f.log.End(), leader.End(), 700, true)
		if err != nil || len(b) == 0 {
			f.m.fail("a follower at %d of %d gets nothing: %v", f.log.End(), leader.End(), err)
		}
		if err := record.Validate(b, record.Limits{AllowControl: true, AllowCompacted: true}); err != nil {
			f.m.fail("follower rejected the fetched batches: %v", err)
		}
		if _, err := copyInto(f.log, b); err != nil {
			f.m.fail("append as follower: %v", err)
		}
	}
	if start := leader.Start(); start > f.log.Start() {
		if err := f.log.SetStart(start); err != nil {
			f.m.fail("start of follower: %v", err)
		}
	}
	for epoch := range leader.LatestEpoch() + 1 { // must be exact, or late records would count as replicated
		e1, end1, ok1 := leader.EndOffsetForEpoch(epoch)
		e2, end2, ok2 := f.log.EndOffsetForEpoch(epoch)
		if ok1 && ok2 && e1 == e2 && end1 != end2 && end1 > f.log.Start() && end2 > f.log.Start() {
			f.m.fail("epoch %d ends at %d, on the follower at %d", epoch, end1, end2)
		}
	}
	f.m.check(f.log)
}

var cleanSeeds = flag.Uint64("clean.seeds", 150, "how many seeds TestCleanCrash tries with and without a commit log")

var cleanSeed = flag.Uint64("clean.seed", 0, "the first seed of TestCleanCrash")

// TestCleanCrash runs the same operations, cuts the power at a random file system call and reopens the log. Recovery
// must work wherever a compaction was interrupted.
//
//test:gate -crash.points=3000
//test:stress -clean.seeds=1000 -clean.seed=${SEED}
func TestCleanCrash(t *testing.T) {
	slow.Test(t)
	for _, committed := range []bool{false, true} {
		for seed := *cleanSeed; seed < *cleanSeed+*cleanSeeds; seed++ {
			replayable(t, seed, cleanFlags, newCleanWorld(t, seed, committed).run)
		}
	}
}

func newCleanWorld(t *testing.T, seed uint64, committed bool) *cleanWorld {
	rnd := rand.New(rand.NewPCG(seed, 29))
	return &cleanWorld{cleanModel: newCleanModel(failing(t, seed), rnd), rnd: rnd, committed: committed}
}

// cleanWorld is a log, with or without a commit log, on a disk that can lose power.
type cleanWorld struct {
	*cleanModel
	rnd       *rand.Rand
	committed bool
}

func (w *cleanWorld) run() {
	rnd := w.pick
	for range 6 {
		w.fs.Budget = 30 + rnd.IntN(600)
		if rnd.IntN(3) == 0 {
			w.fs.FailAfter = rnd.IntN(200)
		}
		for alive := w.open(); alive; {
			alive = w.step()
		}
		w.crash()
		if rnd.IntN(2) == 0 {
			w.fs.Budget = rnd.IntN(60) // crash again during recovery
			if w.open() {
				w.fs.Budget = -1
			}
			w.crash()
		}
		if !w.open() {
			w.fail("open failed with the power on")
		}
		w.check(w.log)
		if rnd.IntN(2) == 0 {
			w.survived(w.clean(w.log))
			w.check(w.log)
			w.survived(w.close())
			if w.c != nil {
				w.survived(w.c.Close())
			}
			w.open()
			w.check(w.log)
		}
	}
}

func (w *cleanWorld) crash() {
	if w.fs.Failed || w.pick.IntN(4) == 0 {
		w.fs.Kill()
		return
	}
	w.fs.Crash(w.rnd)
}

func (w *cleanWorld) open() bool {
	if !w.committed {
		return w.cleanModel.open()
	}
	cfg := wal.DefaultCommitConfig()
	cfg.DataDir = "/data"
	cfg.Dir, cfg.SegmentBytes, cfg.SizeBytes = "/data/wal", 4*4096, 16*4096
	cfg.SyncParallel, cfg.InPlaceBytes = 1, 200
	c, err := wal.OpenCommitter(cfg, Directories(func(wal.Owner) (string, bool) { return w.dir, true }), slog.New(slog.DiscardHandler), wal.WithCommitFS(w.fs), wal.WithManualSteps())
	if !w.survived(err) {
		return false
	}
	w.c = c
	if !w.cleanModel.open(WithCommitter(c, 0)) {
		return false
	}
	return w.pick.IntN(2) == 0 || w.survived(c.SavePoints())
}

// survived reports whether the disk still has power.
func (w *cleanWorld) survived(err error) bool {
	if err != nil && !endsProcess(err) {
		w.fail("%v", err)
	}
	return err == nil
}

func (w *cleanWorld) step() bool {
	if w.c != nil {
		if w.c.Stats().Reclaimable && (w.c.Stats().Blocked || w.pick.IntN(8) == 0) {
			if !w.survived(w.checkpoint()) {
				return false
			}
		}
	}
	switch n := w.pick.IntN(100); {
	case n < 60:
		return w.survived(w.append())
	case n < 75:
		return w.survived(w.sync())
	case n < 85:
		return w.survived(w.clean(w.log))
	case n < 89:
		return w.survived(w.truncate())
	case n < 91:
		return w.survived(w.setStart())
	case n < 93:
		w.epoch++
		return w.survived(w.log.StartEpoch(w.epoch))
	case n < 94:
		return w.survived(w.reset())
	case n < 97:
		w.now = w.now.Add(time.Duration(10+w.pick.IntN(80)) * time.Minute)
		return true
	default:
		if !w.survived(w.close()) {
			return false
		}
		return w.reopen()
	}
}

// checkpoint frees the commit log's full files.
func (w *cleanWorld) checkpoint() error {
	if w.c == nil {
		return nil
	}
	return w.c.Checkpoint()
}

// reopen reopens the log while its committer keeps running.
func (w *cleanWorld) reopen() bool {
	if w.c == nil {
		return w.cleanModel.open()
	}
	return w.cleanModel.open(WithCommitter(w.c, 0))
}
