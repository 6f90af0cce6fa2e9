package raftwal

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// allocate extends f to size bytes, and reserves their space if the file system can.
func allocate(f *os.File, size int64) error {
	switch err := unix.Fallocate(int(f.Fd()), 0, 0, size); {
	case errors.Is(err, errors.ErrUnsupported), errors.Is(err, unix.EINTR):
		return f.Truncate(size)
	case err != nil:
		return &os.PathError{Op: "allocate", Path: f.Name(), Err: err}
	}
	return nil
}
