package host

import (
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how long the kernel may delay a plugin's timers in order to combine wake-ups. While a Go process is busy,
// its runtime's monitor thread sleeps for 20 µs at a time, and on a virtual machine those timer interrupts are expensive.
// In return, the monitor may take this much longer to reassign the processor of a thread that is blocked in a sync.
const timerSlack = time.Millisecond

// withTimerSlack calls start, and a process that start creates inherits timerSlack. A plugin built with cgo cannot
// do this for itself: the setting is per thread, and the monitor thread exists before main runs. If prctl fails, the
// plugin starts with the host's slack.
func withTimerSlack(start func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	own, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err == nil && unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0, 0, 0) == nil {
		defer func() { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(own), 0, 0, 0) }() // the same call just succeeded
	}
	start()
}
