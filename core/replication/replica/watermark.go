package replica

import "sync/atomic"

// watermark is a replica's high watermark: the offset before which its records are committed. Writers hold
// localReplica.mu, and readers need no lock.
type watermark struct{ offset atomic.Int64 }

// Load returns the high watermark.
func (w *watermark) Load() int64 { return w.offset.Load() }

// raise moves the high watermark forwards, and reports whether it has moved.
func (w *watermark) raise(to int64) bool {
	if to <= w.offset.Load() {
		return false
	}
	w.offset.Store(to)
	return true
}

// lower moves the high watermark back, and reports whether it has moved. Only the discarder calls it.
func (w *watermark) lower(to int64) bool {
	if to >= w.offset.Load() {
		return false
	}
	w.offset.Store(to)
	return true
}
