//go:build !portable

package durablefs

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// Forget drops the clean pages of a file range from the page cache; n = 0 means to the
// end. It does nothing on file systems without a page cache.
func Forget(f *os.File, off, n int64) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var adviceErr error
	err = conn.Control(func(fd uintptr) { adviceErr = unix.Fadvise(int(fd), off, n, unix.FADV_DONTNEED) })
	if errors.Is(adviceErr, unix.EINVAL) || errors.Is(adviceErr, errors.ErrUnsupported) {
		adviceErr = nil
	}
	return errors.Join(err, adviceErr)
}
