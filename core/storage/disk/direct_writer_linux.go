//go:build !portable

package disk

import "github.com/quorate/quorate/consensus/sdk/durablefs"

// A DirectWriter adds direct writes to one file that was not opened with Direct. It keeps a second
// descriptor from Open or its first write until Close. The zero value is ready for use; calls must not overlap.
type DirectWriter struct {
	direct  osFile
	refused bool // permanent
}

// Open reports whether writes to f will bypass the page cache. A file that is not the operating system's has none.
func (w *DirectWriter) Open(f File) bool {
	opened, isOS := f.(osFile)
	if isOS && !w.refused && w.direct.File == nil {
		var ok bool
		w.direct.File, ok = durablefs.ReopenDirect(opened.File)
		w.refused = !ok
	}
	return !w.refused
}

// Refused reports whether the file could not be opened for direct writes, or has refused one. All later writes then use the page cache.
func (w *DirectWriter) Refused() bool { return w.refused }

// WritevAt is f.WritevAt, but bypasses the page cache where it can. The write still needs Sync.
func (w *DirectWriter) WritevAt(f File, pieces [][]byte, off int64) (int64, error) {
	if aligned(pieces, off) && w.Open(f) && w.direct.File != nil {
		if n, err := w.direct.WritevAt(pieces, off); !durablefs.RefusesDirect(err) {
			return n, err
		}
		w.refused = true
		w.Close()
	}
	return f.WritevAt(pieces, off)
}

// Close closes the descriptor, if there is one. A later write opens another.
func (w *DirectWriter) Close() {
	if w.direct.File != nil {
		_ = w.direct.Close() // its writes have finished, and the file's own descriptor has to sync them
		w.direct = osFile{}
	}
}
