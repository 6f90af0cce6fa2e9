//go:build !linux || portable

package disk

import "golang.org/x/sys/unix"

// The fallbacks leave the page cache to the kernel. They sync with os.File.Sync, which uses F_FULLFSYNC
// on macOS; fsync would leave the data in the disk's cache there.

func withDirect(f osFile) (File, error) { return f, nil }

func uncached(f osFile) File { return f }

// A DirectWriter writes through the page cache on this system.
type DirectWriter struct{}

// WritevAt is f.WritevAt.
func (*DirectWriter) WritevAt(f File, pieces [][]byte, off int64) (bypassed bool, err error) {
	_, err = f.WritevAt(pieces, off)
	return false, err
}

// Close does nothing.
func (*DirectWriter) Close() {}

func (osFile) StartWrite(_, _ int64) error { return nil }

// Evict implements FS.
func (OS) Evict(string, int64, int64) error { return nil }

// blockSize returns the unit of the block counts.
func blockSize(s *unix.Statfs_t) uint64 { return uint64(s.Bsize) }

func withinQuota(_ string, free uint64) uint64 { return free }
