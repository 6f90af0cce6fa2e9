//go:build !linux || portable

package tempdir

import (
	"fmt"
	"os/exec"
	"strings"
)

// processesOf lists the processes that were started with the folder's Env. Without ps it finds none.
func processesOf(dir string) (pids []int) {
	// The option e appends the environment to the command, and ww lifts the limit on its length.
	table, err := exec.Command("ps", "axeww", "-o", "pid=", "-o", "command=").Output()
	if err != nil {
		return nil
	}
	mark := " " + key + "=" + dir + " "
	for line := range strings.SplitSeq(string(table), "\n") {
		var pid int
		if _, err := fmt.Sscan(line, &pid); err == nil && pid > 0 && strings.Contains(line+" ", mark) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// unmountBelow has nothing to do: nothing is mounted on this system.
func unmountBelow(string) error { return nil }
