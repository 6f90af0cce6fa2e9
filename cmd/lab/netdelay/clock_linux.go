package netdelay

import (
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// clock ticks with the kernel's precision. The runtime's timers may be a millisecond late in an idle process, which is
// the whole delay between two zones.
type clock struct{ timer *os.File }

func newClock(tick time.Duration) (*clock, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	// With an absolute start, the clocks of several clusters tick together and wake the process once.
	every := unix.NsecToTimespec(tick.Nanoseconds())
	if err := unix.TimerfdSettime(fd, unix.TFD_TIMER_ABSTIME, &unix.ItimerSpec{Value: every, Interval: every}, nil); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return &clock{os.NewFile(uintptr(fd), "timerfd")}, nil
}

// wait blocks until the next tick, and reports whether the clock still runs.
func (c *clock) wait() bool {
	var ticks [8]byte
	_, err := c.timer.Read(ticks[:])
	return err == nil
}

func (c *clock) stop() { c.timer.Close() }
