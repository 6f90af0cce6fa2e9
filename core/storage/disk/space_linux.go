//go:build !portable

package disk

import (
	"math"
	"os"
	"regexp"
	"sync"
	"unsafe"

	"golang.org/x/sys/unix"
)

// blockSize returns the unit of the block counts. Bsize is only the preferred size of a transfer.
func blockSize(s *unix.Statfs_t) uint64 { return uint64(s.Frsize) }

// withinQuota limits free to the bytes that quotas leave for new files in dir.
func withinQuota(dir string, free uint64) uint64 {
	if !quotasMounted() {
		return free
	}
	return min(free, quotaLeft(dir))
}

// quotaOption matches the mount options that turn on user or group quotas. Project quotas already show
// in statfs.
var quotaOption = regexp.MustCompile(`,(quota|(usr|grp)j?quota)[,= ]`)

// quotasMounted reports whether any file system had quotas at the first call. Other machines never call
// quotactl_fd, for which a strict system call filter kills the process.
var quotasMounted = sync.OnceValue(func() bool {
	mounts, err := os.ReadFile("/proc/self/mounts")
	return err == nil && quotaOption.Match(mounts)
})

// From linux/quota.h.
const (
	getQuota   = 0x800007 << 8 // QCMD(Q_GETQUOTA, 0)
	userQuota  = 0
	groupQuota = 1
	quotaBlock = 1024 // the unit of the limits, in bytes
)

// quota is struct if_dqblk.
type quota struct {
	hardBlocks, softBlocks uint64 // 0 means no limit
	usedBytes              uint64
	_                      [6]uint64
}

// left returns the bytes up to the lower limit. A soft limit is enforced once its grace period ends.
func (q quota) left() uint64 {
	left := uint64(math.MaxUint64)
	for _, blocks := range []uint64{q.hardBlocks, q.softBlocks} {
		if limit := min(blocks, math.MaxUint64/quotaBlock) * quotaBlock; limit > 0 {
			left = min(left, limit-min(limit, q.usedBytes))
		}
	}
	return left
}

// quotaLeft returns the bytes that quotas leave for new files in dir. A quota that cannot be read counts
// as none: the file system has no quotas, or the kernel is older than 5.14.
func quotaLeft(dir string) uint64 {
	left := uint64(math.MaxUint64)
	fd, err := unix.Open(dir, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return left
	}
	defer unix.Close(fd) //nolint:errcheck // nothing was written
	owners := [...]int{userQuota: os.Geteuid(), groupQuota: os.Getegid()}
	var stat unix.Stat_t
	if unix.Fstat(fd, &stat) == nil && stat.Mode&unix.S_ISGID != 0 { // new files inherit the directory's group
		owners[groupQuota] = int(stat.Gid)
	}
	for kind, id := range owners {
		var q quota
		if _, _, errno := unix.Syscall6(unix.SYS_QUOTACTL_FD, uintptr(fd), getQuota|uintptr(kind), uintptr(id), uintptr(unsafe.Pointer(&q)), 0, 0); errno == 0 {
			left = min(left, q.left())
		}
	}
	return left
}
