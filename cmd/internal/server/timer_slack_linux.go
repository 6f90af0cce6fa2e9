package server

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	kernelTimerSlack = 50 * time.Microsecond // Linux's default
	timerSlack       = time.Millisecond
)

// RelaxTimers lets the kernel delay this process's timers by timerSlack, which saves the runtime's monitor thread
// thousands of interrupts per second (ADR 0014). It only replaces the default slack. It fails in an
// executable built with cgo, because the setting is per thread and Go then cannot reach all of them.
func RelaxTimers() error {
	own, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil {
		return fmt.Errorf("read the timer slack: %w", err)
	}
	if time.Duration(own) != kernelTimerSlack {
		return nil
	}
	switch _, _, errno := syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0); errno {
	case 0:
		return nil
	case syscall.ENOTSUP:
		return errors.New("this executable was built with cgo; build it with CGO_ENABLED=0")
	default:
		return fmt.Errorf("set the timer slack: %w", errno)
	}
}
