package outputfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/quorate/quorate/core/parse"
)

// ErrNotEmpty is returned, wrapped, by NewDirectory.
var ErrNotEmpty = errors.New("it is not empty")

// Entry is a file of a directory tree.
type Entry struct {
	Name       string // relative to the top directory
	Content    []byte
	Executable bool
}

// executable returns the mode of programs and directories.
func (a Access) executable() fs.FileMode { return fs.FileMode(a | a&0o444>>2) }

// NewDirectory writes files to a new or empty directory. After a failure, nothing of them is left.
func NewDirectory(dir string, access Access, entries []Entry) error {
	if dir == "" || dir == parse.Stream {
		return errors.New("this command writes several files, so it needs the name of a directory")
	}
	if found, err := os.ReadDir(dir); len(found) > 0 {
		return cannotWrite(dir, ErrNotEmpty)
	} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return cannotWrite(dir, err)
	}
	created := missing(filepath.Clean(dir), os.Lstat)
	err := fill(dir, access, entries)
	if err != nil {
		for _, path := range created {
			os.Remove(path)
		}
	}
	return cannotWrite(dir, err)
}

func fill(dir string, access Access, entries []Entry) error {
	if err := os.MkdirAll(dir, access.executable()); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	return errors.Join(Update(root, access, entries, nil), root.Close())
}

// missing returns dir and those of its parents that do not exist, the deepest first.
func missing(dir string, lstat func(string) (fs.FileInfo, error)) (dirs []string) {
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := lstat(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		dirs = append(dirs, dir)
	}
	return dirs
}

// Update removes the obsolete files below root, and then creates or replaces the entries in order. It first writes all
// of them as drafts, so a full disk or a missing permission changes nothing. What the superuser writes goes to the
// directory's owner.
func Update(root *os.Root, access Access, entries []Entry, obsolete []string) (err error) {
	t := &tree{root: root, access: access}
	if t.top, err = root.Stat("."); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			t.discard()
		}
	}()
	drafts := make([]string, len(entries))
	for i, e := range entries {
		drafts[i] = draftName(e.Name)
		if err := t.write(drafts[i], e); err != nil {
			return err
		}
	}
	for _, name := range obsolete {
		if err := t.remove(name); err != nil {
			return err
		}
	}
	for i, e := range entries {
		if _, err := root.Lstat(e.Name); errors.Is(err, fs.ErrNotExist) {
			t.created = append(t.created, e.Name)
		}
		if err := root.Rename(drafts[i], e.Name); err != nil {
			return err
		}
	}
	return nil
}

// tree is a directory during an Update.
type tree struct {
	root    *os.Root
	top     fs.FileInfo
	access  Access
	created []string // in order
}

func (t *tree) write(draft string, e Entry) error {
	for _, dir := range slices.Backward(missing(filepath.Dir(draft), t.root.Lstat)) {
		if err := t.mkdir(dir); err != nil {
			return err
		}
	}
	mode := fs.FileMode(t.access)
	if e.Executable {
		mode = t.access.executable()
	}
	f, err := t.root.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	t.created = append(t.created, draft)
	if _, err = f.Write(e.Content); err == nil && t.access == Secret { // a key cannot be generated again
		err = f.Sync()
	}
	return errors.Join(err, t.give(f), f.Close())
}

func (t *tree) mkdir(dir string) error {
	if err := t.root.Mkdir(dir, t.access.executable()); err != nil {
		return err
	}
	t.created = append(t.created, dir)
	f, err := t.root.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(t.give(f), f.Close())
}

func (t *tree) give(f *os.File) error {
	if os.Geteuid() != 0 {
		return nil
	}
	return Give(f, t.top)
}

// remove removes a file, and the directories that this leaves empty.
func (t *tree) remove(name string) error {
	err := t.root.Remove(name)
	for dir := filepath.Dir(name); err == nil && dir != "."; dir = filepath.Dir(dir) {
		if t.root.Remove(dir) != nil {
			break
		}
	}
	return err
}

func (t *tree) discard() {
	for _, name := range slices.Backward(t.created) {
		_ = t.root.Remove(name) // a draft may have been renamed, and the caller reports the first failure
	}
}
