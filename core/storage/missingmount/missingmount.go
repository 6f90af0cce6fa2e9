// Package missingmount finds directories whose disk is not mounted. Data that is written to one lands on the disk below, and
// vanishes with the next mount.
package missingmount

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Table is a snapshot of the disks that a machine has mounted, and of those that it should have.
type Table struct {
	root    fs.FS
	mounted []string
	missing map[string]string // the file that declares each mount point without a disk
}

// System returns the table of this machine. Only on Linux does it know of any disk.
func System() Table { return Read(os.DirFS("/")) }

// Read returns the table of the machine with this root directory.
func Read(root fs.FS) Table {
	t := Table{root: root, mounted: mountPoints(root, "proc/self/mounts"), missing: map[string]string{}}
	units, _ := fs.Glob(root, "etc/systemd/system/*.mount") // the pattern is valid
	for _, unit := range units {
		t.declare(unit, unitMountPoints(root, unit))
	}
	t.declare("etc/fstab", mountPoints(root, "etc/fstab"))
	return t
}

func (t Table) declare(file string, points []string) {
	for _, at := range points {
		// mount follows links, but looking at a mounted share could hang.
		if !slices.Contains(t.mounted, at) && !slices.Contains(t.mounted, resolved(at)) {
			t.missing[resolved(at)] = "/" + file
		}
	}
}

// Missing returns the mount point of the disk that a directory should be on, if that is not mounted, and otherwise "".
func (t Table) Missing(dir string) (found string) {
	if len(t.missing) == 0 {
		return ""
	}
	dir = resolved(dir)
	mounted := t.around(dir)
	for at := range t.missing {
		if mounted != "" && contains(at, dir) && len(at) > max(len(mounted), len(found)) {
			found = at
		}
	}
	return found
}

// MissingBelow returns the mount points within a directory whose disks are not mounted.
func (t Table) MissingBelow(dir string) (found []string) {
	for at := range t.missing {
		if contains(resolved(dir), at) {
			found = append(found, at)
		}
	}
	slices.Sort(found)
	return found
}

// Check fails if a directory should be on a disk that is not mounted.
func (t Table) Check(dir string) error {
	if at := t.Missing(dir); at != "" {
		return fmt.Errorf("%s is in %s, but is not mounted; mount it, or remove that entry if it is out of date", at, t.missing[at])
	}
	return nil
}

// CheckNew is like Check, for a directory that the caller would create. Disks that are mounted by hand are in no
// table, so it also refuses to create one where they usually are.
func (t Table) CheckNew(dir string) error {
	if err := t.Check(dir); err != nil {
		return err
	}
	dir = resolved(dir)
	forDisks := contains("/mnt", dir) || contains("/media", dir)
	if !forDisks || t.around(dir) != "/" {
		return nil
	}
	if _, err := fs.Stat(t.root, dir[1:]); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s does not exist, and would be on the root file system; mount its disk, or create the directory yourself", dir)
	}
	return nil
}

// around returns the mount point of the disk that a resolved directory is on, or "".
func (t Table) around(dir string) (found string) {
	for _, at := range t.mounted {
		if contains(at, dir) && len(at) > len(found) {
			found = at
		}
	}
	return found
}

// IsEmpty reports whether a directory has no entries or cannot be read. A mount point without its disk is usually empty.
func IsEmpty(dir string) bool {
	f, err := os.Open(dir)
	if err != nil {
		return true
	}
	defer f.Close()
	names, _ := f.Readdirnames(1) // there are none after an error
	return len(names) == 0
}

// mountPoints returns the directories in a table of fstab's format.
func mountPoints(root fs.FS, table string) (all []string) {
	text, _ := fs.ReadFile(root, table) // containers often have no fstab
	for line := range strings.Lines(string(text)) {
		if fields := strings.Fields(line); len(fields) >= 2 && !strings.HasPrefix(fields[0], "#") && filepath.IsAbs(fields[1]) {
			all = append(all, filepath.Clean(strings.ReplaceAll(fields[1], `\040`, " ")))
		}
	}
	return all
}

// unitMountPoints returns the directory that a mount unit of systemd names. A masked unit has none.
func unitMountPoints(root fs.FS, unit string) (all []string) {
	text, _ := fs.ReadFile(root, unit) // an unreadable unit declares nothing
	for line := range strings.Lines(string(text)) {
		key, value, _ := strings.Cut(line, "=")
		if value = strings.TrimSpace(value); strings.TrimSpace(key) == "Where" && filepath.IsAbs(value) {
			all = append(all, filepath.Clean(value))
		}
	}
	return all
}

func contains(outer, dir string) bool {
	return strings.HasPrefix(dir+"/", strings.TrimSuffix(outer, "/")+"/")
}

// resolved returns an absolute path without symbolic links, as far as it exists.
func resolved(path string) string {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolved(parent), filepath.Base(path))
	}
	return path
}
