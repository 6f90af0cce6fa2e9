//go:build !portable

package disk_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/storage/disk"
)

// largeTransfers is a file system that prefers transfers of 1 MiB and counts blocks of 4 KiB.
type largeTransfers struct{ fs.Inode }

func (*largeTransfers) Statfs(_ context.Context, out *fuse.StatfsOut) syscall.Errno {
	*out = fuse.StatfsOut{Bsize: 1 << 20, Frsize: 4 << 10, Blocks: 1000, Bfree: 300, Bavail: 200}
	return fs.OK
}

func TestSpaceIsCountedInFragments(t *testing.T) {
	dir := t.TempDir()
	server, err := fs.Mount(dir, &largeTransfers{}, &fs.Options{DirectMountStrict: true})
	if err != nil {
		t.Skipf("SKIPPED, and so not tested: unusual block sizes, which need the right to mount FUSE: %v", err)
	}
	t.Cleanup(func() {
		if err := server.Unmount(); err != nil {
			t.Error(err)
		}
	})
	if total, available, err := disk.Space(dir); total != 1000*4096 || available != 200*4096 || err != nil {
		t.Errorf("Space = %d, %d, %v; want 1000 and 200 blocks of 4 KiB", total, available, err)
	}
	if free, err := (disk.OS{}).Free(dir); free != 200*4096 || err != nil {
		t.Errorf("Free = %d, %v; want 200 blocks of 4 KiB", free, err)
	}
}

// On overlayfs, sync_file_range succeeds without doing anything, so nothing may rely on it.
func TestOverlayHasNoWriteBack(t *testing.T) {
	merged := t.TempDir()
	options := fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", t.TempDir(), t.TempDir(), t.TempDir())
	if err := unix.Mount("overlay", merged, "overlay", 0, options); err != nil {
		t.Skipf("SKIPPED, and so not tested: overlayfs, which needs the right to mount it: %v", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(merged, 0); err != nil {
			t.Error(err)
		}
	})
	fsys, name := disk.OS{}, filepath.Join(merged, "segment")
	f, err := fsys.OpenFile(name, os.O_RDWR|os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt(make([]byte, 1<<20), 0); err != nil {
		t.Fatal(err)
	}
	for call, err := range map[string]error{"StartWrite": f.StartWrite(0, 1<<20), "Evict": fsys.Evict(name, 0, 1<<20)} {
		if !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("%s: got %v, want ErrUnsupported", call, err)
		}
	}
}
