package volume

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/test/must"
)

// An Image is a real file system in a file.
type Image struct {
	t               testing.TB
	kind, file, dir string
}

// Kinds are the file systems that MountImage makes.
var Kinds = []string{"ext4", "xfs"}

// A file holds the room for Grow, because resizing a mounted ext4 needs a capability that many containers lack.
const (
	spareFile  = "spare-room"
	spareBytes = 1 << 30
)

// MountImage is like Mount for one of the Kinds. Their journals and inodes take up to 100 of the mebibytes.
func MountImage(t testing.TB, dir, kind string, mebibytes int) *Image {
	t.Helper()
	if _, err := exec.LookPath("mkfs." + kind); err != nil {
		t.Skipf("SKIPPED: mkfs.%s is missing; install it with: apt-get install e2fsprogs xfsprogs", kind)
	}
	i := &Image{t, kind, filepath.Join(t.TempDir(), "image"), dir}
	must.NoError(t, os.MkdirAll(dir, 0o700), os.WriteFile(i.file, nil, 0o600), os.Truncate(i.file, int64(mebibytes)<<20+spareBytes))
	options := map[string][]string{"ext4": {"-q", "-b", "4096", "-m", "0", "-N", "8192"}, "xfs": {"-q"}}
	must.NoError(t, run("mkfs."+kind, append(options[kind], i.file)...))
	if err := i.mount(); err != nil {
		t.Skipf("SKIPPED: an image needs permission to mount %s on a loop device: %v", kind, err)
	}
	t.Cleanup(func() { must.NoError(t, run("umount", "--lazy", dir)) })
	must.NoError(t, run("fallocate", "--length", fmt.Sprint(spareBytes), filepath.Join(dir, spareFile)))
	must.NoError(t, run("sync", filepath.Join(dir, spareFile)))
	return i
}

func (i *Image) mount() error { return run("mount", "-t", i.kind, "-o", "loop", i.file, i.dir) }

// Grow adds 1 GiB of free space, once.
func (i *Image) Grow() {
	i.t.Helper()
	must.NoError(i.t, os.Remove(filepath.Join(i.dir, spareFile)))
}

// From linux/fs.h. ext4 and XFS share them.
const (
	shutdown        = 0x8004587d
	withoutLogFlush = 2
)

// CutPower drops what has not reached the image, and fails all further calls. It tears no sectors.
func (i *Image) CutPower() {
	i.t.Helper()
	dir, err := os.Open(i.dir)
	must.NoError(i.t, err)
	must.NoError(i.t, unix.IoctlSetPointerInt(int(dir.Fd()), shutdown, withoutLogFlush), dir.Close())
}

// Remount restores the power. It fails while a process still uses the file system.
func (i *Image) Remount() error {
	if err := run("umount", i.dir); err != nil {
		return err
	}
	must.NoError(i.t, i.mount())
	return nil
}
