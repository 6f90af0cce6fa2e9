//go:build !linux || portable

package disk

import "golang.org/x/sys/unix"

// The fallbacks leave the page cache to the kernel. They sync with os.File.Sync, which uses F_FULLFSYNC
// on macOS; fsync would leave the data in the disk's cache there.

func withDirect(f osFile) (File, error) { return f, nil }

func uncached(f osFile) File { return f }

// A DirectWriter writes through the page cache on this system.
type DirectWriter struct{}

// Open reports whether writes to f will bypass the page cache. A file that is not the operating system's has none.
func (*DirectWriter) Open(f File) bool {
	_, isOS := f.(osFile)
	return !isOS
}

// Refused reports false, because no direct write is ever tried.
func (*DirectWriter) Refused() bool { return false }

// WritevAt is f.WritevAt.
func (*DirectWriter) WritevAt(f File, pieces [][]byte, off int64) (int64, error) {
	return f.WritevAt(pieces, off)
}

// Close does nothing.
func (*DirectWriter) Close() {}

func (osFile) StartWrite(_, _ int64) error { return nil }

// Evict implements FS.
func (OS) Evict(string, int64, int64) error { return nil }

// blockSize returns the unit of the block counts.
func blockSize(s *unix.Statfs_t) uint64 { return uint64(s.Bsize) }

func withinQuota(_ string, free uint64) uint64 { return free }
