package kit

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

// copyAtRest copies a directory until nothing in it has changed during the copy. Files from different moments are a
// state that no crash leaves, and that a backend need not recover from.
func copyAtRest(l *lab, to, from string) (atRest bool, err error) {
	atRest = l.within(l.opts.Patience, func() bool {
		err = errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from)))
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
