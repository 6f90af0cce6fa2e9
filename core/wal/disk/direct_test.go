package disk_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/core/wal/disk"
)

// Aligned writes bypass the page cache, and the others and all reads use it.
func TestDirectAndCachedAccessAgree(t *testing.T) {
	f, err := disk.OS{}.OpenFile(filepath.Join(t.TempDir(), "f"), os.O_RDWR|os.O_CREATE|disk.Direct)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	want, random := make([]byte, 3<<20+4096), rand.NewChaCha8([32]byte{})
	for _, w := range []struct{ at, size int64 }{{0, int64(len(want))}, {4097, 4096}, {4096, 4096}, {0, 100}, {8192, 1 << 20}} {
		part := want[w.at:][:w.size]
		_, _ = random.Read(part) // never fails
		if n, err := f.WritevAt(append(slices.Collect(slices.Chunk(part, 8192)), nil), w.at); n != w.size || err != nil {
			t.Fatalf("%+v: wrote %d: %v", w, n, err)
		}
		got := make([]byte, len(want))
		if _, err := f.ReadAt(got, 0); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%+v: the file differs: %v", w, err)
		}
	}
}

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
		if bypassed, err := direct.WritevAt(f, [][]byte{want[w.from:w.to]}, w.from); err != nil || bypassed != (w.aligned && supported) {
			t.Errorf("%+v: bypassed the page cache: %v, %v", w, bypassed, err)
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

func TestSeparate(t *testing.T) {
	dir := t.TempDir()
	for other, want := range map[string]bool{t.TempDir(): false, "/proc": true, filepath.Join(dir, "missing"): false} {
		if got := disk.Separate(disk.OS{}, dir, other); got != want {
			t.Errorf("%s: got %v, want %v", other, got, want)
		}
	}
}
