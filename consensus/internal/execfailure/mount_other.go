//go:build !linux

package execfailure

import "golang.org/x/sys/unix"

func onNoexecMount(path string) bool {
	var fs unix.Statfs_t
	return unix.Statfs(path, &fs) == nil && fs.Flags&unix.MNT_NOEXEC != 0
}
