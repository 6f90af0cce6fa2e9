package disk

import (
	"io"
)

// Direct is an OpenFile flag for a file that is synced after each write and rarely read. WritevAt then
// bypasses the page cache where it can, which saves the kernel a copy and the tracking of dirty pages.
// Writes still need Sync.
const Direct = 1 << 30 // clear of the flags of package os

// BlockSize is the alignment required for the position of a direct write, and for the address and size of each of its
// pieces. Go aligns allocations above 32 KiB at least this well.
const BlockSize = 4 << 10

// FS is a file system. Names are paths, and errors about missing files match fs.ErrNotExist.
type FS interface {
	// OpenFile opens a file with Direct and the flags of package os: O_RDWR, O_CREATE, O_EXCL.
	OpenFile(name string, flag int) (File, error)
	MkdirAll(dir string) error
	// ReadDir returns the sorted names of the entries in dir.
	ReadDir(dir string) ([]string, error)
	Rename(from, to string) error
	// Link gives the file from the additional name to.
	Link(from, to string) error
	// Linked reports whether a file has more than one name.
	Linked(name string) (bool, error)
	Remove(name string) error
	RemoveAll(name string) error
	// SyncDir makes creations, renames and removals in dir durable.
	SyncDir(dir string) error
	// Evict waits for the write-back of n bytes at off and drops them from the page cache. If the file
	// has a write error that no Sync has reported, Evict returns it instead, and Sync still reports it.
	// A file that cannot be opened is skipped. The error matches errors.ErrUnsupported if the file system
	// cannot wait for write-back. Except on Linux, Evict does nothing.
	Evict(name string, off, n int64) error
	// Free returns the bytes available on the file system that holds dir, within the disk quotas of
	// this process's user and group.
	Free(dir string) (int64, error)
	// Lock takes an advisory lock on dir until the returned Closer is closed or the process exits.
	// It returns durablefs.ErrLocked immediately if another process holds the lock.
	Lock(dir string) (io.Closer, error)
}

// File is an open file. ReadAt may run concurrently with any method, including Close, after which it
// returns fs.ErrClosed.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// WritevAt writes the pieces consecutively at off, with as few system calls as possible. It
	// neither retains nor changes them.
	WritevAt(pieces [][]byte, off int64) (n int64, err error)
	Size() (int64, error)
	Truncate(size int64) error
	// Sync makes the content and the size durable: fdatasync on Linux, F_FULLFSYNC on macOS.
	Sync() error
	// StartWrite starts write-back of n bytes at off and guarantees nothing. Sync reports any disk
	// error. The error matches errors.ErrUnsupported if the file system cannot do this.
	StartWrite(off, n int64) error
	// Forget drops the clean pages of a range from the page cache; n = 0 means to the end. See
	// durablefs.Rewrite.
	Forget(off, n int64) error
}
