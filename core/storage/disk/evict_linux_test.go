//go:build !portable

package disk_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
)

// Whether pages really leave the cache depends on the file system; make bench shows the effect.
func TestEvictLosesNothing(t *testing.T) {
	const size = 1 << 20
	fsys, name := disk.OS{}, filepath.Join(t.TempDir(), "segment")
	if err := fsys.Evict(name, 0, size); err != nil {
		t.Errorf("a missing file: %v", err)
	}
	f, err := fsys.OpenFile(name, os.O_RDWR|os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	want := bytes.Repeat([]byte{7}, size)
	_, err = f.WriteAt(want, 0)
	// The range covers pages under write-back, dirty pages and the end of the file.
	err = errors.Join(err, f.StartWrite(0, size/2), fsys.Evict(name, 0, 2*size), f.Close())
	if errors.Is(err, errors.ErrUnsupported) {
		t.Skip("SKIPPED eviction: the file system has no sync_file_range")
	}
	got, readErr := os.ReadFile(name)
	if err := errors.Join(err, readErr); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the file differs or cannot be read: %v", err)
	}
	if fsys.Evict(name, -1, size) == nil {
		t.Error("a kernel error was not reported")
	}
}
