// Package outputfile writes the files and directories that a person names as the output of a command.
//
// A command calls Prepare before it does its work, and Write afterwards. A regular file is replaced completely or not at
// all, and keeps its owner. A symbolic link is followed. A pipe or a character device is written to, never replaced.
package outputfile

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/parse"
)

// Access says who may read what is written.
type Access fs.FileMode

// The kinds of access. A Public file that exists keeps its mode.
const (
	Secret Access = 0o600
	Public Access = 0o644
)

// maxLinks is Linux's limit on the symbolic links in one path.
const maxLinks = 40

// File is a place that has been checked. It holds nothing open.
type File struct {
	// IgnoreUmask gives the file exactly the mode of its Access.
	IgnoreUmask bool

	name   string // as it was given
	path   string // after following links
	access Access
	old    fs.FileInfo // nil if the file is new
	stdout io.Writer   // nil unless the file is standard output
	direct int         // the flags with which to open a file that is not replaced; otherwise 0
}

// Prepare checks that path can be written, and leaves no trace. "-" and other names of standard output stand for stdout.
func Prepare(path string, access Access, stdout io.Writer) (*File, error) {
	f := &File{name: path, path: path, access: access}
	if path == "" {
		return nil, errors.New("the name of the file to write is empty")
	}
	if stdout != nil && isStdout(path) {
		f.stdout = stdout
		return f, nil
	}
	if err := f.check(); err != nil {
		return nil, cannotWrite(path, err)
	}
	return f, nil
}

func isStdout(path string) bool {
	named, err := os.Stat(path)
	own, ownErr := os.Stdout.Stat()
	return path == parse.Stream || err == nil && ownErr == nil && os.SameFile(named, own)
}

// IsStdout reports whether the file is standard output, to which the command must then print nothing else.
func (f *File) IsStdout() bool { return f.stdout != nil }

func (f *File) check() (err error) {
	if f.old, err = os.Stat(f.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if strings.HasSuffix(f.path, "/") || f.old != nil && f.old.IsDir() {
		return errors.New("it names a directory; add the name of a file")
	}
	if f.path, err = followLinks(f.path); err != nil {
		return err
	}
	switch {
	case f.old == nil:
	case f.old.Mode()&(fs.ModeNamedPipe|fs.ModeCharDevice) != 0, f.old.Mode().IsRegular() && isDescriptor(f.path):
		f.direct = os.O_WRONLY | os.O_APPEND
		return unix.Access(f.path, unix.W_OK)
	case !f.old.Mode().IsRegular():
		return errors.New("it is a disk or a socket; name a file, a pipe, or - for standard output")
	}
	draft, err := f.newDraft()
	if err == nil {
		return errors.Join(draft.Close(), os.Remove(draft.Name()))
	}
	if errors.Is(err, fs.ErrPermission) && f.mayOverwrite() {
		f.direct = os.O_WRONLY | os.O_TRUNC
		return nil
	}
	return err
}

// mayOverwrite reports whether a file that cannot be replaced may be written in place. A failure would then destroy the
// old content, which is acceptable for a report but not for a backup.
func (f *File) mayOverwrite() bool {
	return f.access == Public && unix.Access(f.path, unix.W_OK) == nil
}

// isDescriptor reports whether path names an open file of a process, such as /dev/fd/3.
func isDescriptor(path string) bool {
	return strings.HasPrefix(path, "/proc/") || strings.HasPrefix(path, "/dev/fd/")
}

// followLinks returns the path that a write reaches. That file need not exist.
func followLinks(path string) (string, error) {
	var links []fs.FileInfo
	for range maxLinks {
		dir, name := filepath.Split(path)
		dir, err := filepath.EvalSymlinks(dir + ".")
		if err != nil {
			return "", fmt.Errorf("%w; create the directory first", cause(err))
		}
		path = filepath.Join(dir, name)
		info, err := os.Lstat(path)
		if err != nil || info.Mode()&fs.ModeSymlink == 0 || isDescriptor(path) {
			return path, checkNotDiverted(dir, info, links)
		}
		links = append(links, info)
		if path, err = os.Readlink(path); err != nil {
			return "", err
		}
		if !filepath.IsAbs(path) {
			path = dir + "/" + path // Join would remove a .. that follows a link
		}
	}
	return "", syscall.ELOOP
}

func draftName(path string) string {
	return filepath.Join(filepath.Dir(path), ".quorate-"+rand.Text())
}

// newDraft creates the empty file that will take the place of f.
func (f *File) newDraft() (*os.File, error) {
	draft, err := os.OpenFile(draftName(f.path), os.O_WRONLY|os.O_CREATE|os.O_EXCL, fs.FileMode(f.access))
	if err != nil {
		return nil, err
	}
	if f.IgnoreUmask {
		err = draft.Chmod(fs.FileMode(f.access))
	} else if f.old != nil && f.access == Public {
		err = draft.Chmod(f.old.Mode().Perm())
	}
	if err == nil && f.old != nil {
		err = Give(draft, f.old)
	}
	if err != nil {
		return nil, errors.Join(err, draft.Close(), os.Remove(draft.Name()))
	}
	return draft, nil
}

// Write stores the whole content. ctx ends only a wait for a pipe.
func (f *File) Write(ctx context.Context, content []byte) (err error) {
	switch {
	case f.stdout != nil:
		_, err = f.stdout.Write(content)
	case f.direct != 0:
		err = f.writeDirectly(ctx, f.direct, content)
	default:
		if err = f.replace(content); errors.Is(err, syscall.EBUSY) { // as a file that is mounted into a container
			err = errors.New("it is a mount point, which cannot be replaced safely; mount its directory instead")
			if f.mayOverwrite() {
				err = f.writeDirectly(ctx, os.O_WRONLY|os.O_TRUNC, content)
			}
		}
	}
	return cannotWrite(f.name, err)
}

func (f *File) replace(content []byte) error {
	draft, err := f.newDraft()
	if err != nil {
		return err
	}
	defer os.Remove(draft.Name())
	_, err = draft.Write(content)
	if err := errors.Join(err, draft.Sync(), draft.Close()); err != nil {
		return err
	}
	if err := os.Rename(draft.Name(), f.path); err != nil {
		return err
	}
	return durablefs.Sync(filepath.Dir(f.path))
}

func cannotWrite(path string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot write %s: %w", path, cause(err))
}

// cause returns an error without its path, which may be that of a draft.
func cause(err error) error {
	if p, ok := errors.AsType[*fs.PathError](err); ok {
		return p.Err
	}
	return err
}
