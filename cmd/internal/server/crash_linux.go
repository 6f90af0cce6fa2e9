package server

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// crashBytes is the pipe or socket buffer size, enough for a crash dump that nothing reads.
const crashBytes = 1 << 20

// crashWithoutReader lets a panicking process exit even if nothing reads stderr.
// Otherwise the runtime would block while printing the stack traces, with every goroutine
// stopped. Terminals are left unchanged. Errors are ignored: they matter only for such a
// crash, since everything else is written through a asyncstderr.Writer.
func crashWithoutReader(stderr *os.File) {
	fd := int(stderr.Fd())
	var s unix.Stat_t
	if unix.Fstat(fd, &s) != nil {
		return
	}
	switch s.Mode & unix.S_IFMT {
	case unix.S_IFIFO:
		_ = ownPipe(fd)
		_ = unix.SetNonblock(fd, true)
		_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETPIPE_SZ, crashBytes) // an administrator may have set a lower limit
	case unix.S_IFSOCK: // as under journald
		_ = unix.SetNonblock(fd, true)
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, crashBytes)
	}
}

// ownPipe opens the pipe a second time, so that O_NONBLOCK does not affect other processes
// that write to it, such as the shell that started this one.
func ownPipe(fd int) error {
	own, err := unix.Open(fmt.Sprintf("/proc/self/fd/%d", fd), unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	return errors.Join(unix.Dup3(own, fd, 0), unix.Close(own))
}
