package benchload

import (
	"context"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// maxSleep bounds a sleep that nothing can interrupt.
const maxSleep = 50 * time.Millisecond

// pacer sleeps with kernel precision: a runtime timer may be a
// millisecond late when the process is idle, which would be counted as server
// latency. It locks its OS thread.
type pacer struct{}

func newPacer() pacer {
	runtime.LockOSThread()
	// A nanosecond of slack instead of 50 µs. Without it the sleep is merely less precise.
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0)
	return pacer{}
}

func (pacer) stop() { runtime.UnlockOSThread() }

func (pacer) until(ctx context.Context, t time.Time) {
	for left := time.Until(t); left > 0 && ctx.Err() == nil; left = time.Until(t) {
		nap := unix.NsecToTimespec(int64(min(left, maxSleep)))
		// A signal may interrupt the sleep; the loop then retries.
		_ = unix.Nanosleep(&nap, nil)
	}
}
