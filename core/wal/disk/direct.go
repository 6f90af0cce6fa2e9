package disk

import (
	"errors"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Direct is an OpenFile flag for a file that is synced after each write and rarely read. WritevAt then
// bypasses the page cache where it can, which saves the kernel a copy and the tracking of dirty pages.
// Writes still need Sync.
const Direct = unix.O_DIRECT

// directAlign is the alignment required for the position of a direct write and for the address and size
// of each of its pieces. Go aligns allocations above 32 KiB at least this well.
const directAlign = 4 << 10

// directFile has a second descriptor for aligned writes. The kernel keeps the two coherent.
type directFile struct {
	osFile
	direct  osFile
	refused atomic.Bool // a direct write was refused
}

// withDirect adds direct writes to f, if its file system supports them.
func withDirect(f osFile) (File, error) {
	direct, err := os.OpenFile(f.Name(), os.O_WRONLY|unix.O_DIRECT, 0)
	if refusesDirect(err) {
		return f, nil
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &directFile{osFile: f, direct: osFile{direct}}, nil
}

func (f *directFile) WritevAt(pieces [][]byte, off int64) (int64, error) {
	if aligned(pieces, off) && !f.refused.Load() {
		if n, err := f.direct.WritevAt(pieces, off); !refusesDirect(err) {
			return n, err
		}
		f.refused.Store(true)
	}
	return f.osFile.WritevAt(pieces, off)
}

// refusesDirect reports whether err rejects direct I/O or its alignment, rather than the write itself.
func refusesDirect(err error) bool {
	return errors.Is(err, unix.EINVAL) || errors.Is(err, errors.ErrUnsupported)
}

func aligned(pieces [][]byte, off int64) bool {
	return off%directAlign == 0 && !slices.ContainsFunc(pieces, unaligned)
}

func unaligned(p []byte) bool {
	return (uintptr(unsafe.Pointer(unsafe.SliceData(p)))|uintptr(len(p)))%directAlign != 0
}

func (f *directFile) Close() error { return errors.Join(f.direct.Close(), f.osFile.Close()) }

// A DirectWriter adds direct writes to one file that was not opened with Direct. It keeps a second
// descriptor from its first write until Close. The zero value is ready for use; calls must not overlap.
type DirectWriter struct{ direct osFile }

// WritevAt is f.WritevAt, but bypasses the page cache where it can, and reports whether it did. The write
// still needs Sync.
func (w *DirectWriter) WritevAt(f File, pieces [][]byte, off int64) (bypassed bool, err error) {
	if aligned(pieces, off) && w.open(f) {
		if _, err := w.direct.WritevAt(pieces, off); !refusesDirect(err) {
			return err == nil, err
		}
		w.Close()
	}
	_, err = f.WritevAt(pieces, off)
	return false, err
}

func (w *DirectWriter) open(f File) (ok bool) {
	if w.direct.File != nil {
		return true
	}
	if opened, isOS := f.(osFile); isOS {
		w.direct, ok = opened.reopenDirect()
	}
	return ok
}

// Close closes the descriptor, if there is one. A later write opens another.
func (w *DirectWriter) Close() {
	if w.direct.File != nil {
		_ = w.direct.Close() // its writes have finished, and the file's own descriptor has to sync them
		w.direct = osFile{}
	}
}

// reopenDirect opens f again for direct writes. It avoids the name, which may belong to another file by
// now. It fails without /proc, a free descriptor, or support in the file system.
func (f osFile) reopenDirect() (direct osFile, ok bool) {
	err := f.control("open", func(fd int) error {
		reopened, err := unix.Open("/proc/self/fd/"+strconv.Itoa(fd), unix.O_WRONLY|unix.O_DIRECT|unix.O_CLOEXEC, 0)
		if err == nil {
			direct = osFile{os.NewFile(uintptr(reopened), f.Name())}
		}
		return err
	})
	return direct, err == nil
}
