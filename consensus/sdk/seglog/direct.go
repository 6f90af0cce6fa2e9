package seglog

import (
	"os"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/consensus/sdk/faults"
)

// blockSize is the alignment of direct writes. It is a whole page, so that no page is written both directly and
// through the cache.
var blockSize = int64(os.Getpagesize())

// directWriter holds the active segment's second descriptor, for writes that bypass the page cache. The first such
// write opens it. Log.writeMu guards it.
type directWriter struct {
	tried bool
	file  *os.File // nil if the segment takes no direct writes
}

// writeAt writes whole blocks to f: directly, or through the page cache if the system cannot do that.
func (d *directWriter) writeAt(f File, p []byte, off int64) (int, error) {
	if opened, ok := f.(osFile); ok && !d.tried {
		d.tried = true
		d.file, _ = durablefs.ReopenDirect(opened.File)
	}
	if d.file == nil {
		return f.WriteAt(p, off)
	}
	if err := faults.BeforeWrite(); err != nil {
		return 0, err
	}
	if n, err := d.file.WriteAt(p, off); !durablefs.RefusesDirect(err) {
		return n, err
	}
	d.reset()
	d.tried = true
	return f.WriteAt(p, off)
}

// reset closes the descriptor. It must be called before another segment is written.
func (d *directWriter) reset() {
	if d.file != nil {
		_ = d.file.Close() // its writes have finished, and the segment's own descriptor syncs them
	}
	*d = directWriter{}
}
