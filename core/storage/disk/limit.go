package disk

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"syscall"
)

// Limited is a file system on which one directory has a limit that the operating system does not show. The limit only lowers
// the result of Free.
type Limited struct {
	FS
	Dir string
	// Left returns the bytes that the limit leaves.
	Left func() int64
}

// Free implements FS.
func (l Limited) Free(dir string) (int64, error) {
	free, err := l.FS.Free(dir)
	if err != nil || !Within(l.Dir, dir) {
		return free, err
	}
	return min(free, l.Left()), nil
}

// Within reports whether path names dir or something below it. It follows no symbolic links.
func Within(dir, path string) bool {
	rest, ok := strings.CutPrefix(filepath.Clean(path), filepath.Clean(dir))
	if ok && (rest == "" || rest[0] == filepath.Separator) {
		return true
	}
	dir, dirErr := filepath.Abs(dir)
	path, pathErr := filepath.Abs(path)
	rest, err := filepath.Rel(dir, path)
	return errors.Join(dirErr, pathErr, err) == nil && filepath.IsLocal(rest)
}

// isOS reports whether the files of fsys are the operating system's.
func isOS(fsys FS) bool {
	if l, ok := fsys.(Limited); ok {
		fsys = l.FS
	}
	return fsys == OS{}
}

// Usage returns the bytes in the files below dir, counting hard links once. A file counts with its size or its allocated
// blocks, whichever is more. Entries that vanish meanwhile, or cannot be read, do not count.
func Usage(dir string) (bytes int64) {
	linked := map[uint64]bool{}
	// The separator makes the walk follow dir itself if it is a symbolic link. The function returns no error.
	_ = filepath.WalkDir(dir+string(filepath.Separator), func(_ string, entry fs.DirEntry, _ error) error {
		if entry == nil {
			return nil
		}
		if entry.IsDir() && (entry.Name() == ".snapshot" || entry.Name() == ".zfs") { // a filer's views of earlier states
			return fs.SkipDir
		}
		if info, err := entry.Info(); err == nil {
			bytes += usageOf(info, linked)
		}
		return nil
	})
	return bytes
}

func usageOf(info fs.FileInfo, linked map[uint64]bool) int64 {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return info.Size()
	}
	if !info.IsDir() && stat.Nlink > 1 {
		if linked[stat.Ino] {
			return 0
		}
		linked[stat.Ino] = true
	}
	return max(info.Size(), stat.Blocks*512)
}
