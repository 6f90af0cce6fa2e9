package objectstore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/missingmount"
)

// Dir is a Store in the directory of that path, with one file for each object. It never creates that directory, because
// a missing one may be on a file system that is not mounted. Nor does it write below a mount point without its disk.
type Dir string

const (
	// uploadPrefix begins the name of a file until it is complete.
	uploadPrefix = ".upload-"
	// syncBytes bounds an upload's unsynced bytes, so that it does not stall a commit log on the same disk.
	syncBytes = 4 << 20
)

func (d Dir) path(name string) string { return filepath.Join(string(d), filepath.FromSlash(name)) }

func (d Dir) checkRoot() error {
	if _, err := os.Stat(string(d) + "/"); err != nil {
		return fmt.Errorf("%w; create or mount the directory, or correct tiering/url", err)
	}
	if missingmount.IsEmpty(string(d)) { // it must not pass for a store that has lost its objects
		return missingmount.System().Check(string(d))
	}
	return nil
}

// Put implements Store.
func (d Dir) Put(ctx context.Context, name string, body io.Reader) error {
	if err := d.put(ctx, name, body); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

func (d Dir) put(ctx context.Context, name string, body io.Reader) error {
	if err := cmp.Or(CheckName(name), ctx.Err(), d.checkRoot(), missingmount.System().Check(string(d))); err != nil {
		return err
	}
	upload := path.Join(path.Dir(name), uploadPrefix+rand.Text())
	f, err := d.create(upload)
	if err != nil {
		return err
	}
	if err = cmp.Or(copySynced(ctx, f, body), f.Close()); err == nil {
		err = os.Rename(d.path(upload), d.path(name))
	}
	if err != nil {
		return errors.Join(err, d.remove(upload))
	}
	for name != "." { // any of the directories may be new
		name = path.Dir(name)
		if err := (disk.OS{}).SyncDir(d.path(name)); err != nil {
			return err
		}
	}
	return nil
}

// create retries, because a concurrent Delete removes directories while they are still empty.
func (d Dir) create(name string) (f *os.File, err error) {
	root, err := os.OpenRoot(string(d))
	if err != nil {
		return nil, err
	}
	defer func() { _ = root.Close() }() // nothing was written through it
	for range 100 {
		if err = root.MkdirAll(path.Dir(name), 0o750); err == nil {
			f, err = root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o640)
		}
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) {
			break
		}
	}
	return f, err
}

func copySynced(ctx context.Context, f *os.File, body io.Reader) error {
	for ctx.Err() == nil {
		n, err := io.Copy(f, io.LimitReader(body, syncBytes))
		if err == nil {
			err = f.Sync()
		}
		if err != nil || n < syncBytes {
			return err
		}
	}
	return ctx.Err()
}

// ReadAt implements Store.
func (d Dir) ReadAt(ctx context.Context, name string, p []byte, offset int64) error {
	if err := d.readAt(ctx, name, p, offset); err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	return nil
}

func (d Dir) readAt(ctx context.Context, name string, p []byte, offset int64) error {
	if err := cmp.Or(CheckName(name), ctx.Err()); err != nil {
		return err
	}
	f, err := os.Open(d.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(d.checkRoot(), ErrNotFound)
	}
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err = f.ReadAt(p, offset); errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// List implements Store.
func (d Dir) List(ctx context.Context, folder string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		err := d.walk(ctx, folder, func(o Object) error {
			if !isUpload(o) && !yield(o, nil) {
				return fs.SkipAll
			}
			return nil
		})
		if err != nil {
			yield(Object{}, fmt.Errorf("list %s: %w", d.path(folder), err))
		}
	}
}

func isUpload(o Object) bool { return strings.HasPrefix(path.Base(o.Name), uploadPrefix) }

// walk visits the files below a folder, including unfinished ones.
func (d Dir) walk(ctx context.Context, folder string, visit func(Object) error) error {
	if err := cmp.Or(CheckFolder(folder), ctx.Err(), d.checkRoot()); err != nil {
		return err
	}
	return fs.WalkDir(os.DirFS(string(d)), path.Clean(folder), func(name string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		switch err = cmp.Or(ctx.Err(), err); {
		case errors.Is(err, fs.ErrNotExist): // deleted meanwhile
			return d.checkRoot()
		case name == "lost+found": // only root may read it
			return fs.SkipDir
		case err != nil || !info.Mode().IsRegular() || !strings.HasPrefix(name, folder):
			return err
		}
		return visit(Object{Name: name, Size: info.Size(), Modified: info.ModTime()})
	})
}

// Delete implements Store.
func (d Dir) Delete(ctx context.Context, name string) error {
	err := cmp.Or(CheckName(name), ctx.Err(), d.checkRoot())
	if err == nil {
		err = d.remove(name)
	}
	if err != nil {
		return fmt.Errorf("delete %s: %w", name, err)
	}
	return nil
}

// remove removes a file, and the directories that it leaves empty.
func (d Dir) remove(name string) error {
	if err := os.Remove(d.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	// The slash keeps a symbolic link to a directory from being removed.
	for dir := path.Dir(name); dir != "." && os.Remove(d.path(dir)+"/") == nil; {
		dir = path.Dir(dir)
	}
	return nil
}

// AbortUploads implements Store. It goes by the time of an upload's last write.
func (d Dir) AbortUploads(ctx context.Context, folder string, before time.Time) error {
	err := d.walk(ctx, folder, func(o Object) error {
		if isUpload(o) && o.Modified.Before(before) {
			return d.remove(o.Name)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("abort uploads in %s: %w", d.path(folder), err)
	}
	return nil
}
