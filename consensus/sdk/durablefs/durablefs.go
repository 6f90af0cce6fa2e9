// Package durablefs provides what every data directory needs from the operating system: a lock that other processes
// respect, files that are replaced atomically, renames that survive a power cut, content that survives a failed
// sync, and writes that bypass the page cache.
package durablefs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
)

// ErrLocked is returned by Lock when another process holds the lock.
var ErrLocked = errors.New("locked by another process")

// Lock locks a file for this process until the file is closed. It does not wait. Any
// error but ErrLocked means that the file cannot be locked at all, as on an NFS server
// without a lock service.
func Lock(f *os.File) error {
	for {
		err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, syscall.EINTR): // interrupted by a signal; retry
		case errors.Is(err, syscall.EWOULDBLOCK):
			return ErrLocked
		default:
			return &fs.PathError{Op: "lock", Path: f.Name(), Err: err}
		}
	}
}

// DraftSuffix is the suffix of WriteFile's temporary file, which a crash may leave behind.
const DraftSuffix = ".tmp"

// WriteFile replaces a file durably: after a crash it has the old content or the new.
// Only one caller may write a file at a time.
func WriteFile(path string, content []byte) error {
	draft := path + DraftSuffix
	err := writeDraft(draft, content)
	if err == nil {
		err = os.Rename(draft, path)
	}
	if err != nil {
		_ = os.Remove(draft) // it may never have been created
		return err
	}
	return Sync(filepath.Dir(path))
}

func writeDraft(draft string, content []byte) error {
	f, err := os.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// Sync makes creations, renames and removals in a directory durable. It does nothing on
// a file system that cannot sync directories, as PostgreSQL does; see CanSync.
func Sync(dir string) error {
	err := syncDir(dir)
	if unsupported(err) {
		return nil
	}
	return err
}

// CanSync reports whether Sync has an effect in dir. VirtualBox's shared folders, for
// example, cannot sync directories.
func CanSync(dir string) bool { return !unsupported(syncDir(dir)) }

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// unsupported reports whether err means that the file system cannot sync directories, as
// opposed to a failed sync.
func unsupported(err error) bool {
	return errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.EBADF) || errors.Is(err, errors.ErrUnsupported)
}
