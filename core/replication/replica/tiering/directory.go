package tiering

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// lockFile shows the age of a data directory, because it is created with it and never written. The directory itself may be
// an older mount point.
const lockFile = ".lock"

// Directory distinguishes a data directory from its copies, by properties that copying does not preserve.
type Directory struct {
	// ID survives a rename. It differs in a copy of the files, and in an image of the disk on another machine or mount point.
	ID uint64
	// Created is the latest time at which the files may have been copied here.
	Created time.Time
}

// InspectDirectory describes a data directory.
func InspectDirectory(dir string) (Directory, error) {
	var stat unix.Stat_t
	file := filepath.Join(dir, lockFile)
	err := unix.Stat(file, &stat)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = dir, unix.Stat(dir, &stat)
	}
	mount, mountErr := mountPointOf(dir)
	if err := errors.Join(err, mountErr); err != nil {
		return Directory{}, fmt.Errorf("identify %s: %w", dir, err)
	}
	born := birthTime(file)
	d := Directory{hashOf(machineID(os.DirFS("/")), mount, stat.Ino, born.UnixMicro()), born}
	if born.IsZero() {
		d.Created = time.Unix(stat.Ctim.Unix())
	}
	return d, nil
}

// mountPointOf returns the mount point of dir's file system. Unlike the device number, it is stable across reboots.
func mountPointOf(dir string) (_ string, err error) {
	if dir, err = filepath.Abs(dir); err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	for err == nil && dir != filepath.Dir(dir) {
		var inner, outer unix.Stat_t
		err = errors.Join(unix.Stat(dir, &inner), unix.Stat(filepath.Dir(dir), &outer))
		if inner.Dev != outer.Dev {
			break
		}
		dir = filepath.Dir(dir)
	}
	return dir, err
}

// machineID returns a name of the hardware, or "" in an unprivileged container. The boot id would turn each reboot into a move.
func machineID(root fs.FS) string {
	read := func(name string) string {
		text, _ := fs.ReadFile(root, name) // each may be absent or forbidden
		return strings.TrimSpace(string(text))
	}
	if id := read("sys/class/dmi/id/product_uuid"); id != "" {
		return id
	}
	devices, _ := fs.Glob(root, "sys/class/net/*/device") // the pattern is valid; virtual interfaces have no device
	if len(devices) > 0 {
		return read(filepath.Dir(devices[0]) + "/address")
	}
	return ""
}
