//go:build !linux || portable

package disk_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
)

// An error would make every node warn that write-back is not supported.
func TestFallbacksSucceed(t *testing.T) {
	fsys, name := disk.OS{}, filepath.Join(t.TempDir(), "segment")
	f, err := fsys.OpenFile(name, os.O_RDWR|os.O_CREATE)
	if err != nil {
		t.Fatal(err)
	}
	var direct disk.DirectWriter
	defer direct.Close()
	_, err = direct.WritevAt(f, [][]byte{[]byte("kept")}, 0)
	if direct.Open(f) {
		t.Error("the writer claims to bypass the page cache")
	}
	if err := errors.Join(err, f.StartWrite(0, 4), fsys.Evict(name, 0, 4), f.Forget(0, 0), f.Sync(), f.Close()); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(name); string(got) != "kept" {
		t.Errorf("read %q, %v", got, err)
	}
}
