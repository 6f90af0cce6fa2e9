package ring

import (
	"errors"
	"fmt"
	"slices"
)

// These limits leave room for the partitions on a small disk. The ring shrinks as they fill it.
const (
	// diskShare limits the ring to at most (its size + free space) / 4.
	diskShare = 4
	// fittedFiles is the number of files into which a ring is divided while that limit applies.
	fittedFiles = 4
)

// Limits returns the current size limits. fitted reports whether a lack of disk space has lowered them.
func (r *Ring) Limits() (limits Config, fitted bool) {
	if fit := r.fitted.Load(); fit != nil {
		return *fit, true
	}
	return r.cfg, false
}

// fit adapts the limits to the free space. It leaves them unchanged if the free space cannot be measured.
func (r *Ring) fit() {
	free, err := r.fsys.Free(r.dir)
	if err != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	size := max(free/diskShare+r.total()/diskShare, firstFileBytes)
	if size >= r.cfg.SizeBytes {
		r.fitted.Store(nil)
		return
	}
	r.fitted.Store(&Config{SizeBytes: size, SegmentBytes: min(r.cfg.SegmentBytes, size/fittedFiles&^(blockSize-1))})
}

// total returns the size of all files. The caller holds mu.
func (r *Ring) total() (size int64) {
	for _, f := range r.files {
		size += f.size
	}
	return size
}

// shrink removes free files until the ring fits. The removals need no sync, because no replay needs a free file.
func (r *Ring) shrink() error {
	r.fit()
	for f := r.takeSurplus(); f != nil; f = r.takeSurplus() {
		if err := errors.Join(f.Close(), r.fsys.Remove(f.name)); err != nil {
			return fmt.Errorf("shrink the commit log: %w", err)
		}
	}
	return nil
}

// takeSurplus detaches a free file for the caller to delete. It returns nil if the ring fits, or no file can be spared.
func (r *Ring) takeSurplus() *file {
	r.mu.Lock()
	defer r.mu.Unlock()
	limits, fitted := r.Limits()
	f := r.largestFree()
	if !fitted || f == nil || r.choosing || r.total() <= limits.SizeBytes {
		return nil
	}
	r.files = slices.DeleteFunc(r.files, func(other *file) bool { return other == f })
	return f
}
