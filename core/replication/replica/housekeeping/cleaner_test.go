package housekeeping

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

// The cleaner skips a log that it cannot compact, and the log keeps serving.
func TestUncleanableLogIsSetAside(t *testing.T) {
	withLog(t, func(t *testing.T, f *fixture) {
		f.write("1", "2", "3")
		for _, step := range []struct {
			err error
			due int
		}{{syscall.ENOSPC, 1}, {syscall.EDQUOT, 1}, {errors.New("unreadable batch"), 0}} {
			f.cleanFailed(step.err)
			if due, _ := f.keeper.cleaner.dirtyLogs(); len(due) != step.due {
				t.Errorf("after %v: %d logs are due, want %d", step.err, len(due), step.due)
			}
		}
		f.write("4")
	})
}

func TestInterruptedCompactionIsRepeated(t *testing.T) {
	withLog(t, func(t *testing.T, f *fixture) {
		if f.Clean(t.Context()) {
			t.Error("compacting an empty log counts as progress")
		}
		f.write(strings.Repeat("x", 1<<20), "2", "3") // the cleaner checks its context only between chunks
		stopped, stop := context.WithCancel(t.Context())
		stop()
		if f.Clean(stopped) || !f.keeper.cleaner.round(t.Context()) {
			t.Error("want progress from the second attempt only")
		}
		if got := testutil.ToFloat64(f.keeper.cleaner.metrics.removed); got != 1 {
			t.Errorf("%v records were removed, want 1", got)
		}
	})
}

func TestCleanerThreadsShareTheBuffer(t *testing.T) {
	withLog(t, func(t *testing.T, f *fixture) {
		f.keeper.ConfigureCleaner(CleanerSettings{Threads: 4, BufferBytes: 4000})
		if got, _ := f.cleanPolicy(); got.MapBytes != 1000 {
			t.Errorf("a thread has %d bytes, want 1000", got.MapBytes)
		}
	})
}

func TestCleanerRestartsOnlyWhenItsSettingsChange(t *testing.T) {
	k := New(Config{Cleaner: CleanerSettings{BytesPerSecond: 1}}, nil)
	for signals, rate := range []float64{1, 2} {
		k.ConfigureCleaner(CleanerSettings{BytesPerSecond: rate})
		if got, limit := len(k.cleaner.changed), k.cleaner.throttle.perSecond; got != signals || limit != rate {
			t.Errorf("got %d restart signals and a rate of %v, want %d and %v", got, limit, signals, rate)
		}
	}
}

func TestThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := throttle{perSecond: 1 << 20}
		began := time.Now()
		for range 4 {
			if err := l.wait(t.Context(), 16<<10); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took != time.Second/16 {
			t.Errorf("64 KiB at 1 MiB/s took %s", took)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if err := l.wait(ctx, 1<<30); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want context.Canceled", err)
		}
	})
}

func TestRateOfZeroIsUnlimited(t *testing.T) {
	var l throttle
	if err := l.wait(t.Context(), 1<<30); err != nil || !l.next.IsZero() {
		t.Errorf("got %v and a debt until %v, want neither", err, l.next)
	}
}

func TestCleanerDoesNotWaitWhileSpaceIsShort(t *testing.T) {
	withLog(t, func(t *testing.T, f *fixture) {
		var short atomic.Bool
		c := f.keeper.cleaner
		c.pressing = short.Load
		defer f.background(c.run)()
		for i, step := range []struct {
			short bool
			wait  time.Duration
			runs  float64
		}{{false, time.Hour - time.Second, 0}, {false, time.Second, 1}, {false, time.Minute, 1}, {true, time.Second, 2}} {
			f.write("1", "2")
			short.Store(step.short)
			pass(step.wait)
			if got := testutil.ToFloat64(c.metrics.runs); got != step.runs {
				t.Errorf("step %d: %v compactions, want %v", i, got, step.runs)
			}
		}
	})
}
