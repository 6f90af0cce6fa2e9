//go:build linux && (amd64 || arm64)

package fsyncpause

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// syncs are the system calls that make data durable.
var syncs = []uint32{unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_SYNCFS, unix.SYS_SYNC, unix.SYS_SYNC_FILE_RANGE, unix.SYS_MSYNC}

// Exec replaces this process with the program named by the arguments after [Command], behind their gate. It returns
// only if the program cannot be run. If this system does not support gates, the program runs ungated and [Gate.Ready]
// reports why.
func Exec(args []string) error {
	if len(args) < 2 {
		return errors.New("a gate and a program are required")
	}
	runtime.LockOSThread() // the filter is per thread, and this thread becomes the process on exec
	socket, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("reach the gate: %w", err)
	}
	if err := unix.Connect(socket, &unix.SockaddrUnix{Name: "@" + args[0]}); err != nil {
		return fmt.Errorf("reach the gate: %w", err)
	}
	message, rights := []byte("ok"), []byte(nil)
	if listener, err := filter(); err != nil {
		message = []byte(err.Error())
	} else {
		rights = unix.UnixRights(listener)
	}
	if err := unix.Sendmsg(socket, message, rights, nil, 0); err != nil {
		return fmt.Errorf("report to the gate: %w", err)
	}
	return fmt.Errorf("run %s: %w", args[1], syscall.Exec(args[1], args[1:], os.Environ()))
}

// filter makes the kernel intercept every sync by this thread and by the program it executes. It returns the
// notification descriptor.
func filter() (int, error) {
	const arch, number = 4, 0 // offsets in struct seccomp_data
	native := uint32(unix.AUDIT_ARCH_X86_64)
	if runtime.GOARCH == "arm64" {
		native = unix.AUDIT_ARCH_AARCH64
	}
	jumpIf := func(value uint32, yes, no int) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, Jt: uint8(yes), Jf: uint8(no), K: value}
	}
	load := func(offset uint32) unix.SockFilter {
		return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
	}
	program := []unix.SockFilter{load(arch), jumpIf(native, 0, len(syncs)+1), load(number)}
	for i, call := range syncs {
		program = append(program, jumpIf(call, len(syncs)-i, 0))
	}
	program = append(program,
		unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF})
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return -1, fmt.Errorf("give up new privileges: %w", err)
	}
	fprog := unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}
	listener, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER, uintptr(unsafe.Pointer(&fprog)))
	if errno != 0 {
		return -1, fmt.Errorf("install a seccomp filter with a listener: %w", errno)
	}
	return int(listener), nil
}
