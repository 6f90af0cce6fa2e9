package disk_test

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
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

func TestSeparate(t *testing.T) {
	dir := t.TempDir()
	for other, want := range map[string]bool{t.TempDir(): false, "/dev": true, filepath.Join(dir, "missing"): false} {
		if got := disk.Separate(disk.OS{}, dir, other); got != want {
			t.Errorf("%s: got %v, want %v", other, got, want)
		}
	}
}
