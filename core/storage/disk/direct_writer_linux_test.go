//go:build !portable

package disk_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/storage/disk"
)

func TestDirectWriterReachesTheOpenFile(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	f, err := disk.OS{}.OpenFile(name, os.O_RDWR|os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := errors.Join(os.Rename(name, name+".deleted"), os.WriteFile(name, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	fd, err := unix.Open(name, unix.O_WRONLY|unix.O_DIRECT, 0)
	supported := err == nil && unix.Close(fd) == nil
	var direct disk.DirectWriter
	defer direct.Close()
	const size = 256 << 10
	want := make([]byte, 3*size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(want) // never fails
	for _, w := range []struct {
		from, to int64
		aligned  bool
	}{{0, 100, false}, {100, size, false}, {size, 2 * size, true}, {2 * size, 3 * size, true}} {
		if _, err := direct.WritevAt(f, [][]byte{want[w.from:w.to]}, w.from); err != nil || direct.Open(f) != supported {
			t.Errorf("%+v: error %v; direct writes are supported: %v", w, err, supported)
		}
		if w.aligned && supported && isCached(t, name+".deleted", w.from) {
			t.Errorf("%+v is in the page cache", w)
		}
		got := make([]byte, w.to)
		if _, err := f.ReadAt(got, 0); err != nil || !bytes.Equal(got, want[:w.to]) {
			t.Fatalf("%+v: the file differs: %v", w, err)
		}
	}
	if other, err := os.ReadFile(name); err != nil || len(other) > 0 {
		t.Errorf("the file that took the name has %d bytes, %v", len(other), err)
	}
}

// isCached reports whether the page at off is known to be cached. Other file systems than ext4 and XFS may
// cache direct writes too.
func isCached(t *testing.T, name string, off int64) bool {
	var info unix.Statfs_t
	f, err := os.Open(name)
	if err = errors.Join(err, unix.Statfs(name, &info)); err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var pages unix.Cachestat_t
	err = unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{Off: uint64(off), Len: 1}, &pages, 0) // needs Linux 6.5
	return err == nil && pages.Cache > 0 && (info.Type == unix.EXT4_SUPER_MAGIC || info.Type == unix.XFS_SUPER_MAGIC)
}
