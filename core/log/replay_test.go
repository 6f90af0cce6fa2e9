package log

import (
	"fmt"
	"io"
	"testing"
	"testing/cryptotest"

	"github.com/quorate/quorate/core/wal/disk/disktest"
)

// What repeats one seed, of the tests that cut the power and of TestCleanCrash.
const (
	crashFlags = "-crash.seed %d -crash.points 1"
	cleanFlags = "-clean.seed %d -clean.seeds 1"
)

// replayable calls run, in which seed decides everything, and ends the test if it has
// failed: with the command that makes the same calls to the file system again.
func replayable(t *testing.T, seed uint64, flags string, run func()) {
	t.Helper()
	seedNames(t, seed)
	holds(t, fmt.Sprintf("seed %d repeats it, call by call", seed), "-count=1", fmt.Sprintf(flags, seed), run)
}

// holds calls run. If the test has failed it ends it, and says how to run it again.
func holds(t *testing.T, promise, count, flags string, run func()) {
	t.Helper()
	held := false
	defer func() { // also if run ends the test
		if !held {
			t.Logf("%s: go test ./core/log %s -run '^%s$' %s", promise, count, t.Name(), flags)
		}
	}()
	run()
	if held = !t.Failed(); !held {
		t.FailNow()
	}
}

// seedNames has seed decide what deleted logs are called.
func seedNames(t *testing.T, seed uint64) { cryptotest.SetGlobalRandom(t, seed) }

// TestCrashSeedsRepeat holds the crash tests to what replayable says.
func TestCrashSeedsRepeat(t *testing.T) {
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
