//go:build !portable

package filecache

import (
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/storage/disk"
)

func TestFileSystemWithoutDirectWritesUsesThePageCache(t *testing.T) {
	dir := t.TempDir()
	if err := unix.Mount("ramfs", dir, "ramfs", 0, ""); err != nil {
		t.Skipf("SKIPPED: a file system without direct writes needs permission to mount: %v", err)
	}
	t.Cleanup(func() { check(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	p := inBurst(t, NewWithPool(1, testPool*MaxTail).LazyCreate(disk.OS{}, filepath.Join(dir, "f")))
	for range 3 {
		p.add(MaxTail)
		if direct, err := p.WriteBack(DirectKept); direct || err != nil || p.cache.pool.made > 0 {
			t.Errorf("direct: %v, error %v; the pool has made %d buffers", direct, err, p.cache.pool.made)
		}
		p.expect(0)
	}
}
