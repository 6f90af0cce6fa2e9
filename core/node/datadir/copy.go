package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// CopyTree copies the contents of from into the directory to, and returns the latest modification
// time of its files.
func CopyTree(from, to string) (written time.Time, err error) {
	if from, err = filepath.EvalSymlinks(from); err != nil {
		return written, err
	}
	err = filepath.WalkDir(from, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		target := filepath.Join(to, rel)
		switch {
		case d.IsDir() && (rel == "lost+found" || rel == ".snapshot"):
			return fs.SkipDir // the file system's own
		case d.IsDir():
			return os.MkdirAll(target, 0o700)
		case !d.Type().IsRegular():
			return nil // backends store only regular files
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		if info.ModTime().After(written) && !strings.HasPrefix(rel, "LOCK") {
			written = info.ModTime()
		}
		return copyFile(path, target)
	})
	return written, err
}

func copyFile(from, to string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = out.ReadFrom(in)
	return errors.Join(err, out.Close())
}

// syncTree makes a directory and all below it durable.
func syncTree(root string) error {
	return filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
}
