package conformance

import (
	"bytes"
	"errors"
	"hash/maphash"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
)

// eachFile visits the regular files below dir that are not empty, by relative name. Files may vanish meanwhile.
func eachFile(dir string, visit func(name string, data []byte)) error {
	return fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		var data []byte
		if err == nil && d.Type().IsRegular() {
			data, err = os.ReadFile(filepath.Join(dir, name))
		}
		if len(data) > 0 {
			visit(name, data)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
}

// checksums returns a checksum for each file of eachFile.
func checksums(dir string) (map[string]uint64, error) {
	sums := map[string]uint64{}
	err := eachFile(dir, func(name string, data []byte) { sums[name] = maphash.Bytes(hashSeed, data) })
	return sums, err
}

// filesWith returns the files in which n has stored command verbatim.
func filesWith(l *lab, n *node, command string) (names []string) {
	l.must(eachFile(n.dir, func(name string, data []byte) {
		if bytes.Contains(data, []byte(command)) {
			names = append(names, name)
		}
	}))
	return names
}

// copyDir copies directories, links and regular files. A socket or a pipe holds no data.
func copyDir(to, from string) error {
	return fs.WalkDir(os.DirFS(from), ".", func(name string, d fs.DirEntry, err error) error {
		source, target := filepath.Join(from, name), filepath.Join(to, name)
		switch {
		case err != nil:
			return err
		case d.IsDir():
			return os.Mkdir(target, 0o700)
		case d.Type() == fs.ModeSymlink:
			link, err := os.Readlink(source)
			if err != nil {
				return err
			}
			return os.Symlink(link, target)
		case d.Type().IsRegular():
			data, err := os.ReadFile(source)
			if err != nil {
				return err
			}
			// Preallocated space becomes a hole.
			if err := os.WriteFile(target, bytes.TrimRight(data, "\x00"), 0o600); err != nil {
				return err
			}
			return os.Truncate(target, int64(len(data)))
		default:
			return nil
		}
	})
}

// copyAtRest copies a directory until nothing in it has changed during the copy. Files from different moments are a
// state that no crash leaves, and that a backend need not recover from.
func copyAtRest(l *lab, to, from string) (atRest bool, err error) {
	atRest = l.within(l.opts.Patience, func() bool {
		err = os.RemoveAll(to)
		if err == nil {
			err = copyDir(to, from)
		}
		if err != nil {
			return !errors.Is(err, fs.ErrNotExist)
		}
		copied, copyErr := checksums(to)
		now, nowErr := checksums(from)
		err = errors.Join(copyErr, nowErr)
		return err != nil || maps.Equal(copied, now)
	})
	return atRest, err
}
