//go:build !portable

package durablefs

import (
	"errors"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// ReopenDirect opens f again, for writes that bypass the page cache. They still need a sync of f. It avoids the name,
// which may belong to another file by now. It fails without /proc, a free descriptor, or support in the file system.
func ReopenDirect(f *os.File) (direct *os.File, ok bool) {
	conn, err := f.SyscallConn()
	if err != nil {
		return nil, false
	}
	reopened, openErr := 0, error(unix.EINTR)
	err = conn.Control(func(fd uintptr) {
		for errors.Is(openErr, unix.EINTR) {
			reopened, openErr = unix.Open("/proc/self/fd/"+strconv.Itoa(int(fd)), unix.O_WRONLY|unix.O_DIRECT|unix.O_CLOEXEC, 0)
		}
	})
	if err != nil || openErr != nil {
		return nil, false
	}
	return os.NewFile(uintptr(reopened), f.Name()), true
}
