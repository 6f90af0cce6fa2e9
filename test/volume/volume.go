// Package volume gives tests small file systems, in memory or in an image file. They need root.
package volume

import (
	"fmt"
	"os"
	"os/exec"
	"testing"

	"github.com/quorate/quorate/test/must"
)

// Mount puts a file system on dir until the test ends, or skips the test.
func Mount(t testing.TB, dir string, mebibytes int) {
	t.Helper()
	must.NoError(t, os.MkdirAll(dir, 0o700))
	if err := run("mount", "-t", "tmpfs", "-o", fmt.Sprintf("size=%dm,mode=0700", mebibytes), "tmpfs", dir); err != nil {
		t.Skipf("SKIPPED: a full disk needs permission to mount: %v", err)
	}
	t.Cleanup(func() { must.NoError(t, run("umount", "--lazy", dir)) })
}

// MountWithoutDirectIO is like Mount, for a file system that refuses O_DIRECT. It has no limit on its size.
func MountWithoutDirectIO(t testing.TB, dir string) {
	t.Helper()
	must.NoError(t, os.MkdirAll(dir, 0o700))
	if err := run("mount", "-t", "ramfs", "-o", "mode=0700", "ramfs", dir); err != nil {
		t.Skipf("SKIPPED: a file system without direct writes needs permission to mount: %v", err)
	}
	t.Cleanup(func() { must.NoError(t, run("umount", "--lazy", dir)) })
}

// Resize changes the size of a mounted file system.
func Resize(t testing.TB, dir string, mebibytes int) {
	t.Helper()
	must.NoError(t, run("mount", "-o", fmt.Sprintf("remount,size=%dm", mebibytes), dir))
}

func run(name string, args ...string) error {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return nil
}
