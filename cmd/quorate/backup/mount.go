package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
)

// checkMounted refuses a directory whose disk is missing. A backup would otherwise begin on the disk below, report
// success, and vanish with the next mount. dir is absolute and has no symbolic links.
func checkMounted(root fs.FS, dir string) error {
	mounts, fstab := mountPoints(root, "proc/self/mounts"), mountPoints(root, "etc/fstab")
	mounted := innermost(mounts, dir)
	if mounted == "" { // only Linux has the table
		return nil
	}
	for i, at := range fstab {
		if !slices.Contains(mounts, at) { // mount follows links; looking at a mounted share could hang
			fstab[i] = resolved(at)
		}
	}
	if declared := innermost(fstab, dir); len(declared) > len(mounted) {
		return fmt.Errorf("%s is in /etc/fstab, but is not mounted; mount it, or remove that line if it is out of date", declared)
	}
	// Disks that are mounted by hand are in no table.
	_, err := fs.Stat(root, dir[1:])
	if errors.Is(err, fs.ErrNotExist) && mounted == "/" && (contains("/mnt", dir) || contains("/media", dir)) {
		return fmt.Errorf("%s does not exist, and would be on the root file system; mount its disk, or create the directory yourself", dir)
	}
	return nil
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

// innermost returns the innermost of the mount points around dir, or "".
func innermost(mountPoints []string, dir string) (found string) {
	for _, at := range mountPoints {
		if contains(at, dir) && len(at) > len(found) {
			found = at
		}
	}
	return found
}

func contains(outer, dir string) bool {
	return strings.HasPrefix(dir+"/", strings.TrimSuffix(outer, "/")+"/")
}

// resolved returns an absolute path without symbolic links, as far as it exists.
func resolved(path string) string {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		return target
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolved(parent), filepath.Base(path))
	}
	return path
}
