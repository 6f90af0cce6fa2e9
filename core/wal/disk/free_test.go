package disk_test

import (
	"testing"

	"github.com/quorate/quorate/core/wal/disk"
)

// Other programs change the free space, so only its unit can be checked.
func TestFreeCountsBytes(t *testing.T) {
	if free, err := (disk.OS{}).Free(t.TempDir()); err != nil || free < 1<<20 || free%512 != 0 {
		t.Errorf("got %d, %v; want whole blocks, in bytes", free, err)
	}
}
