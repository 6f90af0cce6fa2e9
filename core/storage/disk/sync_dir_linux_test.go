package disk

import "testing"

// Like VirtualBox's shared folders, /proc fails the fsync of a directory with EINVAL.
func TestSyncDirWithoutSupport(t *testing.T) {
	if err := (OS{}).SyncDir("/proc/self"); err != nil {
		t.Error(err)
	}
}
