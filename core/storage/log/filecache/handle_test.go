package filecache

import (
	"errors"
	"syscall"
	"testing"

	"github.com/quorate/quorate/core/storage/disk/disktest"
)

// A checkpoint and a large append may sync one segment at the same time.
func TestOverlappingSyncsBothFail(t *testing.T) {
	fsys := disktest.New()
	f := New(1).LazyCreate(fsys, "/f")
	second, err := f.holdForWrite() // a Sync that has found no earlier failure
	check(t, err)
	defer second.Release()
	fsys.Fail = func(string, string) error { return syscall.EIO }
	first := f.Sync()
	fsys.Fail = nil
	if err := second.sync(); !errors.Is(first, syscall.EIO) || !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v and %v, want EIO twice", first, err)
	}
}
