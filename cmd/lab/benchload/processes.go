package benchload

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/quorate/quorate/core/adminclient/clienterror"
)

// clockTicks is USER_HZ: the unit of times in /proc, the same on every Linux.
const clockTicks = 100

// Server is the resource usage of the server's processes.
type Server struct {
	PIDs []int `json:"pids"` // includes children, such as a broker's plugin
	// CPUSeconds is their total user and system time during the measured period.
	CPUSeconds float64 `json:"cpu_seconds"`
	// CPUSecondsPerGB is CPUSeconds per 10^9 bytes of values.
	CPUSecondsPerGB float64 `json:"cpu_seconds_per_gb"`
	RSSBytes        int64   `json:"rss_bytes"`      // at the end
	PeakRSSBytes    int64   `json:"peak_rss_bytes"` // since the processes started
	// ExitedPIDs were asked for, but did not last to the end. The figures leave them out.
	ExitedPIDs []int `json:"exited_pids,omitempty"`
}

// usage is the cumulative resource usage of a process and its descendants.
type usage struct {
	pids      []int
	cpu       time.Duration
	rss, peak int64
}

// usages holds the usage of each process that the user named.
type usages map[int]usage

// usageAtStart is usageOf, but refuses a run that would measure no process.
func usageAtStart(roots []int) (usages, error) {
	all, err := usageOf(roots)
	if err == nil && len(roots) > 0 && !slices.ContainsFunc(roots, all.running) {
		err = fmt.Errorf("--server-pid names no running process (%s): give the id of a server on this machine", pidList(roots))
	}
	return all, err
}

// usageOf reads /proc for the processes and their descendants.
func usageOf(roots []int) (usages, error) {
	all := usages{}
	if len(roots) == 0 {
		return all, nil
	}
	if runtime.GOOS != "linux" {
		return nil, errors.New("measuring the server's processes needs Linux: omit --server-pid")
	}
	children, err := processTree()
	if err != nil {
		return nil, err
	}
	for _, root := range roots {
		var u usage
		for todo := []int{root}; len(todo) > 0; todo = todo[1:] {
			switch err := u.add(todo[0]); {
			case err == nil:
				todo = append(todo, children[todo[0]]...)
			case !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ESRCH):
				return nil, fmt.Errorf("cannot measure server process %d: %s", todo[0], clienterror.Reason(err))
			}
		}
		all[root] = u
	}
	return all, nil
}

// running goes by memory, because a process that has exited stays in /proc until its parent has waited for it.
func (all usages) running(root int) bool { return all[root].rss > 0 }

// nested reports whether a process is also counted as another's descendant.
func (all usages) nested(pid int) bool {
	for root, u := range all {
		if root != pid && slices.Contains(u.pids, pid) {
			return true
		}
	}
	return false
}

// processTree maps every process to its children.
func processTree() (map[int][]int, error) {
	files, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		return nil, err
	}
	children := map[int][]int{}
	for _, name := range files {
		fields, err := statFields(name)
		if err != nil {
			continue // the process has exited
		}
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(name))) // the glob matches only pids
		parent, err := strconv.Atoi(fields[1])
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
		children[parent] = append(children[parent], pid)
	}
	return children, nil
}

// statFields returns the fields of a stat file that follow the program name, which may
// contain any character. They start with the state, the third field in
// proc_pid_stat(5).
func statFields(name string) ([]string, error) {
	b, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	_, after, ok := strings.Cut(string(b)[max(0, strings.LastIndexByte(string(b), ')')):], ") ")
	fields := strings.Fields(after)
	if !ok || len(fields) < 15 {
		return nil, fmt.Errorf("cannot parse %s: %q", name, b)
	}
	return fields, nil
}

// add adds one process, and its reaped children.
func (u *usage) add(pid int) error {
	fields, err := statFields(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return err
	}
	ticks := int64(0)
	for _, f := range fields[11:15] { // utime stime cutime cstime
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			return err
		}
		ticks += n
	}
	rss, peak, err := memoryOf(pid)
	if err != nil {
		return err
	}
	u.pids = append(u.pids, pid)
	u.cpu += time.Duration(ticks) * time.Second / clockTicks
	u.rss, u.peak = u.rss+rss, u.peak+peak
	return nil
}

func memoryOf(pid int) (rss, peak int64, err error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, 0, err
	}
	for line := range strings.Lines(string(b)) {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		n, err := strconv.ParseInt(fields[1], 10, 64)
		switch {
		case fields[0] == "VmRSS:" && err == nil:
			rss = n << 10
		case fields[0] == "VmHWM:" && err == nil:
			peak = n << 10
		}
	}
	return rss, peak, nil
}

// between returns the usage from a to b for the given number of bytes.
func between(a, b usages, bytes int64) *Server {
	if len(b) == 0 {
		return nil
	}
	s := &Server{PIDs: []int{}}
	for _, root := range slices.Sorted(maps.Keys(b)) {
		switch {
		case a.nested(root):
		case !a.running(root) || !b.running(root):
			s.ExitedPIDs = append(s.ExitedPIDs, root)
		default:
			s.PIDs = append(s.PIDs, b[root].pids...)
			s.CPUSeconds += (b[root].cpu - a[root].cpu).Seconds()
			s.RSSBytes += b[root].rss
			s.PeakRSSBytes += b[root].peak
		}
	}
	if bytes > 0 {
		s.CPUSecondsPerGB = s.CPUSeconds / (float64(bytes) / 1e9)
	}
	return s
}

// ownCPU returns the CPU time that this process has used.
func ownCPU() time.Duration {
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		return 0 // cannot fail with this argument
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}
