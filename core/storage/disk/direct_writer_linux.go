//go:build !portable

package disk

import "github.com/quorate/quorate/consensus/sdk/datadir"

// A DirectWriter adds direct writes to one file that was not opened with Direct. It keeps a second
// descriptor from its first write until Close. The zero value is ready for use; calls must not overlap.
type DirectWriter struct{ direct osFile }

// WritevAt is f.WritevAt, but bypasses the page cache where it can, and reports whether it did. The write
// still needs Sync.
func (w *DirectWriter) WritevAt(f File, pieces [][]byte, off int64) (bypassed bool, err error) {
	if aligned(pieces, off) && w.open(f) {
		if _, err := w.direct.WritevAt(pieces, off); !datadir.RefusesDirect(err) {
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
		w.direct.File, ok = datadir.ReopenDirect(opened.File)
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
