package disk_test

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/quorate/quorate/core/storage/disk"
)

// Other programs change the free space, so only its unit can be checked.
func TestFreeCountsBytes(t *testing.T) {
	if free, err := (disk.OS{}).Free(t.TempDir()); err != nil || free < 1<<20 || free%512 != 0 {
		t.Errorf("got %d, %v; want whole blocks, in bytes", free, err)
	}
}

func TestIsFull(t *testing.T) {
	for errno, want := range map[syscall.Errno]bool{syscall.ENOSPC: true, syscall.EDQUOT: true, syscall.EIO: false} {
		if got := disk.IsFull(fmt.Errorf("write: %w", errno)); got != want {
			t.Errorf("%v: got %v, want %v", errno, got, want)
		}
	}
}
