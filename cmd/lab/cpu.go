package lab

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// CPUTime adds up the CPU clocks of processes on Linux. The times in /proc count in steps of 10 ms, which is all that an
// idle backend uses in a second.
func CPUTime(pids ...int) (total time.Duration, err error) {
	for _, pid := range pids {
		const scheduled = 2 // what clock_getcpuclockid(3) adds to the process id
		var now unix.Timespec
		if err := unix.ClockGettime(^int32(pid)<<3|scheduled, &now); err != nil {
			return 0, fmt.Errorf("read the CPU time of process %d: %w", pid, err)
		}
		total += time.Duration(now.Nano())
	}
	return total, nil
}
