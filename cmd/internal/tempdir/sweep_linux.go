//go:build !portable

package tempdir

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// processesOf lists the processes that were started with the folder's Env.
func processesOf(dir string) (pids []int) {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return nil
	}
	mark := "\x00" + key + "=" + dir + "\x00"
	for _, e := range entries {
		var pid int
		if n, err := fmt.Sscanf(e.Name(), "%d", &pid); n != 1 || err != nil || pid == os.Getpid() {
			continue
		}
		if strings.Contains("\x00"+environmentOf(filepath.Join("/proc", e.Name()))+"\x00", mark) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// loadTimeout bounds the wait for a process to load its program.
const loadTimeout = 10 * time.Second

// environmentOf returns the environment in a directory of /proc, or "" if it cannot be read. A process that has just been
// started shows none until its program is loaded.
func environmentOf(process string) string {
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(loadTimeout); ; <-tick.C {
		loading := isLoading(process) // first, or it could finish between the two reads
		environment, err := os.ReadFile(filepath.Join(process, "environ"))
		if err != nil || len(environment) > 0 || !loading || time.Now().After(deadline) {
			return string(environment)
		}
	}
}

// isLoading reports whether a process has memory, but no code in it yet. Other users' processes show their code at address 1.
func isLoading(process string) bool {
	const size, code = 20, 23 // vsize and startcode of proc_pid_stat(5), counted from the field after the name
	stat, err := os.ReadFile(filepath.Join(process, "stat"))
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	return err == nil && len(fields) > code && fields[size] != "0" && fields[code] == "0"
}

// unmountBelow unmounts everything mounted under dir, innermost first.
func unmountBelow(dir string) error {
	table, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return nil //nolint:nilerr // mounting needs the same /proc, so nothing can have been mounted
	}
	var errs []error
	for _, line := range slices.Backward(strings.Split(string(table), "\n")) {
		fields := strings.Fields(line)
		if len(fields) < 5 || !strings.HasPrefix(fields[4], dir+"/") {
			continue
		}
		if err := unix.Unmount(fields[4], unix.MNT_DETACH); err != nil {
			errs = append(errs, fmt.Errorf("unmount %s: %w", fields[4], err))
		}
	}
	return errors.Join(errs...)
}
