//go:build !portable

package disk

import (
	"errors"
	"os"
	"slices"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
)

// directFile has a second descriptor for aligned writes. The kernel keeps the two coherent.
type directFile struct {
	osFile
	direct  osFile
	refused atomic.Bool // a direct write was refused
}

// withDirect adds direct writes to f, if its file system supports them.
func withDirect(f osFile) (File, error) {
	direct, err := os.OpenFile(f.Name(), os.O_WRONLY|unix.O_DIRECT, 0)
	if durablefs.RefusesDirect(err) {
		return f, nil
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &directFile{osFile: f, direct: osFile{direct}}, nil
}

func (f *directFile) WritevAt(pieces [][]byte, off int64) (int64, error) {
	if aligned(pieces, off) && !f.refused.Load() {
		if n, err := f.direct.WritevAt(pieces, off); !durablefs.RefusesDirect(err) {
			return n, err
		}
		f.refused.Store(true)
	}
	return f.osFile.WritevAt(pieces, off)
}

func aligned(pieces [][]byte, off int64) bool {
	return off%BlockSize == 0 && !slices.ContainsFunc(pieces, unaligned)
}

func unaligned(p []byte) bool {
	return (uintptr(unsafe.Pointer(unsafe.SliceData(p)))|uintptr(len(p)))%BlockSize != 0
}

func (f *directFile) Close() error { return errors.Join(f.direct.Close(), f.osFile.Close()) }
