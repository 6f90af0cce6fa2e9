package disk

import (
	"errors"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// Direct is a flag of OpenFile for a file that is synced after each write and rarely read. WritevAt then
// bypasses the page cache where it can, which saves the kernel a copy and the tracking of dirty pages.
// Writes still need Sync.
const Direct = unix.O_DIRECT

const (
	// directAlign is what the position and size of a direct write must be multiples of.
	directAlign = 4 << 10
	// stageBytes is the size of the largest direct write. Go aligns an allocation this large to a page.
	stageBytes = 1 << 20
)

var stages = sync.Pool{New: func() any { return new([stageBytes]byte) }}

// directFile has a second descriptor for aligned writes. The kernel keeps the two coherent.
type directFile struct {
	osFile
	direct  *os.File
	refused atomic.Bool // the device needs another alignment
}

// withDirect adds direct writes to f, if its file system supports them.
func withDirect(f osFile) (File, error) {
	direct, err := os.OpenFile(f.Name(), os.O_WRONLY|unix.O_DIRECT, 0)
	if errors.Is(err, unix.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		return f, nil
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &directFile{osFile: f, direct: direct}, nil
}

func (f *directFile) WritevAt(pieces [][]byte, off int64) (int64, error) {
	var size int64
	for _, p := range pieces {
		size += int64(len(p))
	}
	if off%directAlign == 0 && size%directAlign == 0 && !f.refused.Load() {
		if n, err := f.writeStaged(pieces, off); !errors.Is(err, unix.EINVAL) {
			return n, err
		}
		f.refused.Store(true)
	}
	return f.osFile.WritevAt(pieces, off)
}

// writeStaged gathers the pieces in aligned memory and writes them from there.
func (f *directFile) writeStaged(pieces [][]byte, off int64) (written int64, err error) {
	stage := stages.Get().(*[stageBytes]byte) //nolint:errcheck // the pool holds nothing else
	defer stages.Put(stage)
	for len(pieces) > 0 {
		filled := 0
		for _, p := range pieces {
			filled += copy(stage[filled:], p)
		}
		n, err := f.direct.WriteAt(stage[:filled], off+written)
		if written += int64(n); err != nil {
			return written, err
		}
		pieces = advance(pieces, n)
	}
	return written, nil
}

func (f *directFile) Close() error { return errors.Join(f.direct.Close(), f.osFile.Close()) }
