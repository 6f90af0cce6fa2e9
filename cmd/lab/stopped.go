package lab

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

const stopPatience = 30 * time.Second

// awaitStopped waits until a SIGSTOP has taken effect. The kernel hands the signal to one thread, and the others work on
// until that one gets a CPU or returns from a sync. Without /proc it does not wait.
func awaitStopped(pids ...int) error {
	tick, deadline := time.NewTicker(time.Millisecond), time.After(stopPatience)
	defer tick.Stop()
	for _, pid := range pids {
		for isWorking(pid) {
			select {
			case <-tick.C:
			case <-deadline:
				return fmt.Errorf("process %d still runs %v after SIGSTOP", pid, stopPatience)
			}
		}
	}
	return nil
}

// isWorking reports whether a process is alive, and none of its threads has stopped. The first to stop interrupts the rest.
func isWorking(pid int) (working bool) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid)) // the pattern is valid
	for _, thread := range threads {
		status, err := os.ReadFile(thread)
		if bytes.Contains(status, []byte("\nState:\tT")) {
			return false
		}
		working = working || err == nil && !bytes.Contains(status, []byte("\nState:\tZ"))
	}
	return working
}
