package compare

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// usage is the cumulative resource usage of a set of processes.
type usage struct {
	cpu     time.Duration
	memory  int64 // bytes that are resident now; shared pages count proportionally
	written int64 // bytes that went to disk
}

// usageOf adds up the usage of the given processes.
func usageOf(pids []int) (sum usage, err error) {
	for _, pid := range pids {
		cpu, err := cpuTime(pid)
		if err != nil {
			return sum, err
		}
		sum.cpu += cpu
		memory, err := labelled(fmt.Sprintf("/proc/%d/smaps_rollup", pid), "Pss:")
		if err != nil {
			return sum, err
		}
		written, err := labelled(fmt.Sprintf("/proc/%d/io", pid), "write_bytes:")
		if err != nil {
			return sum, err
		}
		sum.memory, sum.written = sum.memory+memory<<10, sum.written+written
	}
	return sum, nil
}

// cpuTime reads a process's CPU clock. The times in /proc count in steps of 10 ms, which is all that
// an idle backend uses in a second.
func cpuTime(pid int) (time.Duration, error) {
	var t unix.Timespec
	clock := int32(^pid<<3 | 2) // what clock_getcpuclockid(3) returns on Linux
	if err := unix.ClockGettime(clock, &t); err != nil {
		return 0, fmt.Errorf("read the CPU time of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}

// labelled returns the number after a label at the beginning of a line.
func labelled(path, label string) (int64, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(content)) {
		if rest, ok := strings.CutPrefix(line, label); ok {
			return strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
		}
	}
	return 0, fmt.Errorf("%s has no %s", path, label)
}
