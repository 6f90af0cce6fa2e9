package disk

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// OS is the operating system's file system.
type OS struct{}

// Files hold records, so other users get no access whatever the umask. The group may read, as a backup agent needs to.
const (
	fileMode = 0o640
	dirMode  = 0o750
)

// OpenFile implements FS.
func (OS) OpenFile(name string, flag int) (File, error) {
	f, err := open(name, flag&^Direct)
	if err != nil {
		return nil, err
	}
	if flag&Direct != 0 {
		return withDirect(osFile{f})
	}
	return osFile{f}, nil
}

// open is os.OpenFile without its attempt to register the file with the network poller, which takes
// five system calls and always fails on a disk. Startup opens eight files per partition.
func open(name string, flag int) (*os.File, error) {
	for {
		fd, err := unix.Open(name, flag|unix.O_CLOEXEC, fileMode)
		if err == nil {
			return os.NewFile(uintptr(fd), name), nil
		}
		if !errors.Is(err, unix.EINTR) {
			return nil, &fs.PathError{Op: "open", Path: name, Err: err}
		}
	}
}

// MkdirAll implements FS.
func (OS) MkdirAll(dir string) error { return os.MkdirAll(dir, dirMode) }

// Rename implements FS.
func (OS) Rename(from, to string) error { return os.Rename(from, to) }

// Link implements FS.
func (OS) Link(from, to string) error { return os.Link(from, to) }

// Linked implements FS.
func (OS) Linked(name string) (bool, error) {
	info, err := os.Stat(name)
	if err != nil {
		return false, err
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stat.Nlink > 1, nil
}

// Remove implements FS.
func (OS) Remove(name string) error { return os.Remove(name) }

// RemoveAll implements FS.
func (OS) RemoveAll(name string) error { return os.RemoveAll(name) }

// ReadDir implements FS.
func (OS) ReadDir(dir string) ([]string, error) {
	d, err := open(dir, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	names, err := d.Readdirnames(-1)
	slices.Sort(names)
	return names, errors.Join(err, d.Close())
}

// SyncDir implements FS.
func (OS) SyncDir(dir string) error { return durablefs.Sync(dir) }

// Separate reports whether two directories are known to be on different file systems.
func Separate(fsys FS, a, b string) bool {
	var first, second unix.Stat_t
	return isOS(fsys) && unix.Stat(a, &first) == nil && unix.Stat(b, &second) == nil && first.Dev != second.Dev
}

// lockFile is the file in a locked directory that carries the lock.
const lockFile = "lock"

// Lock implements FS. It locks both a file and the directory itself: NFS does not share directory
// locks between machines, and the first release, which may still run on a commit log, locks only the directory.
func (OS) Lock(dir string) (io.Closer, error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := durablefs.Lock(d); errors.Is(err, durablefs.ErrLocked) {
		return nil, errors.Join(err, d.Close())
	}
	f, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_RDWR|os.O_CREATE, fileMode)
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	l := locks{f, d}
	if err := durablefs.Lock(f); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// locks are released together.
type locks [2]*os.File

func (l locks) Close() error { return errors.Join(l[0].Close(), l[1].Close()) }

type osFile struct{ *os.File }

// Size avoids os.File.Stat, whose garbage has the size of a producer's state. Startup allocates both for each
// partition, and the holes would stay.
func (f osFile) Size() (size int64, err error) {
	err = f.control("stat", func(fd int) error {
		var info unix.Stat_t
		err := unix.Fstat(fd, &info)
		size = info.Size
		return err
	})
	return size, err
}

// control calls op with the descriptor and retries if a signal interrupts it.
func (f osFile) control(name string, op func(fd int) error) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var opErr error
	err = raw.Control(func(fd uintptr) {
		for {
			if opErr = op(int(fd)); !errors.Is(opErr, unix.EINTR) {
				return
			}
		}
	})
	if opErr != nil {
		opErr = &fs.PathError{Op: name, Path: f.Name(), Err: opErr}
	}
	return errors.Join(err, opErr)
}

func (f osFile) Forget(off, n int64) error { return durablefs.Forget(f.File, off, n) }

// maxPieces is IOV_MAX on Linux and macOS, the maximum number of pieces per call.
const maxPieces = 1024

func (f osFile) WritevAt(pieces [][]byte, off int64) (written int64, err error) {
	// An empty piece gets an unaligned address, for which Linux may refuse a direct write.
	if empty := func(p []byte) bool { return len(p) == 0 }; slices.ContainsFunc(pieces, empty) {
		pieces = slices.DeleteFunc(slices.Clone(pieces), empty)
	}
	for len(pieces) > 0 {
		now := pieces[:min(len(pieces), maxPieces)]
		var n int
		err := f.control("pwritev", func(fd int) (err error) {
			n, err = unix.Pwritev(fd, now, off+written)
			return err
		})
		if err != nil {
			return written, err
		}
		if n == 0 {
			return written, &fs.PathError{Op: "pwritev", Path: f.Name(), Err: io.ErrShortWrite}
		}
		written += int64(n)
		pieces = advance(pieces, n)
	}
	return written, nil
}

// advance returns pieces without their first n bytes. It does not modify the argument.
func advance(pieces [][]byte, n int) [][]byte {
	for len(pieces) > 0 && n >= len(pieces[0]) {
		n -= len(pieces[0])
		pieces = pieces[1:]
	}
	if n > 0 {
		pieces = append([][]byte{pieces[0][n:]}, pieces[1:]...)
	}
	return pieces
}
