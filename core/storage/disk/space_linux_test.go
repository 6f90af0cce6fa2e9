//go:build !portable

package disk

import (
	"math"
	"testing"
	"unsafe"
)

func TestQuotaLeft(t *testing.T) {
	for q, want := range map[quota]uint64{
		{usedBytes: 5}:                                      math.MaxUint64,
		{hardBlocks: 4, usedBytes: 96}:                      4000,
		{hardBlocks: 4, softBlocks: 2, usedBytes: 48}:       2000,
		{hardBlocks: 4, softBlocks: 2, usedBytes: 3000}:     0,
		{hardBlocks: 1 << 54, softBlocks: 1, usedBytes: 24}: 1000,
	} {
		if got := q.left(); got != want {
			t.Errorf("%+v leaves %d bytes, want %d", q, got, want)
		}
	}
	if size := unsafe.Sizeof(quota{}); size != 72 {
		t.Errorf("a quota has %d bytes, but the kernel writes 72", size)
	}
	if left := quotaLeft("/proc"); left != math.MaxUint64 {
		t.Errorf("a file system without quotas leaves %d bytes", left)
	}
}

func TestQuotaOption(t *testing.T) {
	for options, want := range map[string]bool{
		"rw,relatime":                          false,
		"rw,inode64,noquota":                   false,
		"rw,prjquota":                          false,
		"rw,inode64,usrquota":                  true,
		"rw,grpquota,errors=remount-ro":        true,
		"rw,jqfmt=vfsv1,usrjquota=aquota.user": true,
	} {
		if got := quotaOption.MatchString("/dev/sdb /data ext4 " + options + " 0 0\n"); got != want {
			t.Errorf("%s: got %v, want %v", options, got, want)
		}
	}
}
