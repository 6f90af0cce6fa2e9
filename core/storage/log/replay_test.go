package log

import (
	"fmt"
	"io"
	"testing"
	"testing/cryptotest"

	"github.com/quorate/quorate/core/storage/disk/disktest"
	"github.com/quorate/quorate/test/slow"
)

// Flags that replay one seed of the power cut tests and of TestCleanCrash.
const (
	crashFlags = "-crash.seed %d -crash.points 1"
	cleanFlags = "-clean.seed %d -clean.seeds 1"
)

// replayable calls run, which must be fully determined by seed. On failure it stops the test and prints a command that
// repeats the same file system calls.
func replayable(t *testing.T, seed uint64, flags string, run func()) {
	t.Helper()
	seedNames(t, seed)
	holds(t, fmt.Sprintf("seed %d reproduces this exactly", seed), "-count=1", fmt.Sprintf(flags, seed), run)
}

// holds calls run. On failure it stops the test and explains how to rerun it.
func holds(t *testing.T, promise, count, flags string, run func()) {
	t.Helper()
	held := false
	defer func() { // even if run stops the test
		if !held {
			t.Logf("%s: go test ./core/storage/log %s -run '^%s$' %s", promise, count, t.Name(), flags)
		}
	}()
	run()
	if held = !t.Failed(); !held {
		t.FailNow()
	}
}

// seedNames derives the names of deleted logs from seed.
func seedNames(t *testing.T, seed uint64) { cryptotest.SetGlobalRandom(t, seed) }

// TestCrashSeedsRepeat checks that the crash tests are deterministic, as replayable promises.
//
//test:gate -crash.points=3000
func TestCrashSeedsRepeat(t *testing.T) {
	slow.Test(t)
	for seed := range uint64(8) {
		repeats := func(run func(trace io.Writer)) {
			disktest.WantRepeats(t, func(trace io.Writer) {
				seedNames(t, seed)
				run(trace)
			})
		}
		repeats(func(trace io.Writer) { runCrashSeed(t, seed, trace) })
		repeats(func(trace io.Writer) {
			w := newCrashWorld(t, seed)
			w.fs.Trace = trace
			w.run()
		})
		for _, committed := range []bool{false, true} {
			repeats(func(trace io.Writer) {
				w := newCleanWorld(t, seed, committed)
				w.fs.Trace = trace
				w.run()
			})
		}
	}
}
