package seglog

import (
	"os"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/quorate/quorate/consensus/sdk/datadir"
)

// blockSize is the alignment of direct writes. It is a whole page, so that no page is written both directly and
// through the cache.
var blockSize = int64(os.Getpagesize())

// directFile is a file's second descriptor, for writes that bypass the page cache. The first such write opens it.
type directFile struct {
	opened  sync.Once
	file    *os.File // nil if it could not be opened
	refused atomic.Bool
}

// wholeBlocks reports whether p is several blocks that are aligned in memory and in the file.
func wholeBlocks(p []byte, off int64) bool {
	size, address := int64(len(p)), int64(uintptr(unsafe.Pointer(unsafe.SliceData(p))))
	return size > blockSize && (off|size|address)%blockSize == 0
}

// writeAt writes whole blocks to f: directly, or through the page cache if the system cannot do that.
func (d *directFile) writeAt(f *os.File, p []byte, off int64) (int, error) {
	d.opened.Do(func() { d.file, _ = datadir.ReopenDirect(f) })
	if d.file != nil && !d.refused.Load() {
		if n, err := d.file.WriteAt(p, off); !datadir.RefusesDirect(err) {
			return n, err
		}
		d.refused.Store(true)
	}
	return f.WriteAt(p, off)
}

func (d *directFile) close() error {
	d.opened.Do(func() {}) // no later write opens it
	if d.file == nil {
		return nil
	}
	return d.file.Close()
}
