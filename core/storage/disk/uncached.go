package disk

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"
)

// IsUnreadable reports whether err means that the disk cannot return bytes that it had stored: a file is shorter than
// it was, or the device or the file system's own checksum refused a read. A failed write or sync never matches.
func IsUnreadable(err error) bool {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && failed.Op == "read" {
		return errors.Is(failed, syscall.EIO) || errors.Is(failed, syscall.EBADMSG)
	}
	return errors.Is(err, io.ErrUnexpectedEOF)
}

// OpenUncached opens a file for one goroutine to read what the device holds, rather than the page cache. It neither
// fills nor empties the cache. Where the system cannot do that, reads are ordinary ones.
func OpenUncached(fsys FS, name string) (File, error) {
	f, err := fsys.OpenFile(name, os.O_RDONLY)
	if own, ok := f.(osFile); ok {
		return uncached(own), nil
	}
	return f, err
}
