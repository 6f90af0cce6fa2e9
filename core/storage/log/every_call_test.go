package log

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/test/slow"
)

// losses lists the ways a power cut can affect unsynced writes.
var losses = []struct {
	name   string
	chance func(calls int) disktest.Chance // nil: the process died, and nothing is lost
	fails  bool                            // the disk failed once, and the power was cut after the next start
}{
	{name: "all unsynced data is lost", chance: nothingIsLeft},
	{name: "nothing is lost"},
	{name: "the disk had failed, and after the next start all unsynced data is lost", chance: nothingIsLeft, fails: true},
	{name: "bytes are lost, names and sizes are not", chance: func(int) disktest.Chance {
		return chance(func(n int) int {
			if n == 2 {
				return 0 // a sector
			}
			return n - 1
		})
	}},
	{name: "some unsynced data is lost", chance: func(calls int) disktest.Chance { return rand.New(rand.NewPCG(uint64(calls), 31)) }},
}

func nothingIsLeft(int) disktest.Chance { return nothing{} }

type chance func(n int) int

func (c chance) IntN(n int) int { return c(n) }

// work is a short, deterministic workload on a few logs.
type work struct {
	fs    *disktest.FS
	open  func() bool // returns false after a power cut
	steps []func() error
	check func()
}

// live runs the workload. It returns false if the process has ended.
func (w *work) live(t *testing.T) bool {
	if !w.open() {
		return false
	}
	for i, step := range w.steps {
		if err := step(); endsProcess(err) {
			return false
		} else if err != nil {
			t.Fatalf("step %d: %v", i, err)
		}
	}
	return true
}

// TestCrashAtEveryCall cuts the power after the first mutating file system call, then after the second, and so on until
// the workload completes. Each point is tested with all unsynced writes lost, and with one other loss in rotation:
// nothing, the file contents, or a random part. A large -crash.points tests every loss at every point.
//
//test:gate -crash.points=3000
//test:long -crash.points=10000
func TestCrashAtEveryCall(t *testing.T) {
	slow.Test(t)
	for name, begin := range map[string]func(t *testing.T) *work{
		"commit log":                commitWork,
		"standalone log":            ownWork,
		"compaction":                func(t *testing.T) *work { return cleanWork(t, false) },
		"compaction and commit log": func(t *testing.T) *work { return cleanWork(t, true) },
	} {
		t.Run(name, func(t *testing.T) {
			calls := 0
			for done := false; !done; calls++ {
				for i := range losses {
					if i == 0 || i == 1+calls%(len(losses)-1) || *crashPoints >= 10000 {
						done = cutAfter(t, calls, i, begin)
					}
				}
			}
			t.Logf("%d power cuts", calls)
		})
	}
}

// cutAfter runs the workload, cuts the power after the given number of calls, then reopens and checks the logs. It
// reports whether the workload completed.
func cutAfter(t *testing.T, calls, loss int, begin func(*testing.T) *work) (done bool) {
	seedNames(t, 0)
	w := begin(t)
	last, held := "", false
	defer func() {
		if !held {
			t.Logf("the power was cut after call %d, %q, and %s; to reproduce: go test ./core/storage/log -count=1 -run '^%s$' -crash.points %d",
				calls, last, losses[loss].name, strings.ReplaceAll(t.Name(), "/", "$/^"), *crashPoints)
		}
	}()
	if losses[loss].fails {
		w.fs.FailAfter = calls
	} else {
		w.fs.Budget = calls
	}
	w.fs.Fail = func(op, name string) error {
		last = op + " " + name
		return nil
	}
	done = w.live(t)
	w.fs.Fail = nil
	if losses[loss].fails {
		done = !w.fs.Failed // the workload continues if the failed call was optional
		w.fs.Kill()
		if !w.open() {
			t.Fatal("cannot reopen the logs after the disk had failed")
		}
	}
	if chance := losses[loss].chance; chance != nil {
		w.fs.Crash(chance(calls))
	} else {
		w.fs.Kill()
	}
	if !w.open() {
		t.Fatal("cannot reopen the logs")
	}
	w.check()
	if held = !t.Failed(); !held {
		t.FailNow()
	}
	return done
}

// commitWork runs every operation that changes files on three logs that share a commit log.
func commitWork(t *testing.T) *work {
	w := newCrashWorld(t, 5)
	logs := w.logs
	appends := func(n int) func() error {
		return func() error {
			for i := range n {
				if w.c.Stats().Blocked { // no goroutine would free the ring
					if err := w.checkpoint(); err != nil {
						return err
					}
				}
				if err := logs[i%len(logs)].append(); err != nil {
					return err
				}
			}
			return w.flush()
		}
	}
	on := func(i int, do func(*crashModel) error) func() error { return func() error { return do(logs[i]) } }
	prepare := func() error { return w.c.Prepare() }
	return &work{
		fs: w.fs, open: w.open,
		steps: []func() error{
			appends(24), prepare, appends(3), appends(3), appends(9), w.checkpoint,
			on(0, (*crashModel).truncate), on(1, (*crashModel).deleteRecords), on(2, (*crashModel).retain),
			appends(12), appends(3), prepare, appends(6), w.checkpoint,
			on(1, (*crashModel).remove), on(2, (*crashModel).reset), appends(12),
			on(0, (*crashModel).reopen), on(0, func(m *crashModel) error { return m.relax(SyncOS) }), appends(9),
			on(0, func(m *crashModel) error { return m.relax(SyncAlways) }), appends(3), w.checkpoint, appends(3),
			w.stop,
		},
		check: func() {
			for _, m := range logs {
				m.check()
			}
		},
	}
}

// ownWork is a log that syncs itself.
func ownWork(t *testing.T) *work {
	m := newCrashModel(t, 5)
	appends := func(n int) func() error {
		return func() error {
			for range n {
				if err := m.append(); err != nil {
					return err
				}
			}
			return m.sync()
		}
	}
	return &work{
		fs: m.fs,
		open: func() bool {
			m.open()
			return m.log != nil
		},
		steps: []func() error{
			appends(10), appends(2), appends(12), m.truncate, appends(8), m.deleteRecords, appends(8), m.retain,
			m.reopen, appends(4), m.reset, appends(9), m.truncate, func() error { return m.log.Close() },
		},
		check: m.check,
	}
}

// cleanWork is a log that is compacted repeatedly.
func cleanWork(t *testing.T, committed bool) *work {
	w := newCleanWorld(t, 5, committed)
	appends := func(n int) func() error {
		return func() error {
			for range n {
				if err := w.append(); err != nil {
					return err
				}
			}
			return w.sync()
		}
	}
	clean := func() error { return w.cleanWith(w.log, 1<<10) }
	return &work{
		fs: w.fs, open: w.open,
		steps: []func() error{
			appends(3), appends(1), appends(1), appends(1), appends(1), w.checkpoint,
			appends(12), // the commit log holds only the end of the second segment
			clean, appends(3), w.truncate, appends(10), w.setStart, clean, w.close,
			func() error {
				if !w.reopen() {
					return disktest.ErrPower
				}
				return nil
			},
			appends(12), clean, w.close,
		},
		check: func() { w.check(w.log) },
	}
}
