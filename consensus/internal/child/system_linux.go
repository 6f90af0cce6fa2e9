//go:build !portable

package child

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// becomeKeeper reports whether orphans below this process now become its children.
func becomeKeeper() bool {
	_ = os.WriteFile("/proc/self/comm", []byte(KeeperName), 0) // otherwise top shows "exe"
	return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == nil
}

// programAttributes ties the program to the calling thread, which during init is the main thread.
func programAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// dieOf ends this process by a signal, bypassing Go's handler and without a core dump. If that fails, it returns.
func dieOf(s syscall.Signal) {
	const signalSetBytes = 8
	var defaultAction [4]uint64
	_ = unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0)
	_, _, _ = unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(s), uintptr(unsafe.Pointer(&defaultAction)), 0, signalSetBytes, 0, 0)
	_ = unix.Tgkill(os.Getpid(), unix.Gettid(), s)
}

func allProcesses() (pids []int) {
	entries, _ := os.ReadDir("/proc") // a keeper is started through it
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// parentOf returns 0 if the process has ended.
func parentOf(pid int) int {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:]) // the name may contain anything
	if len(fields) < 2 {
		return 0
	}
	parent, _ := strconv.Atoi(string(fields[1]))
	return parent
}

func children() []int {
	self := os.Getpid()
	return slices.DeleteFunc(allProcesses(), func(pid int) bool { return parentOf(pid) != self })
}

// branchOf returns the child of this process that is pid or its ancestor, or 0.
func branchOf(pid int) int {
	for pid != 0 {
		parent := parentOf(pid)
		if parent == os.Getpid() {
			break
		}
		pid = parent
	}
	return pid
}

// killMarked kills the processes that were started with mark in their environment.
func killMarked(mark string) {
	for found, deadline := true, time.Now().Add(killWait/2); found && time.Now().Before(deadline); <-time.After(sweepInterval) {
		found = false
		for _, pid := range allProcesses() {
			found = signalIf(pid, syscall.SIGKILL, func() bool {
				env, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid)) // empty if it has ended, or is another user's
				return bytes.Contains(env, []byte(mark+"\x00"))
			}) || found
		}
	}
}
