package log

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// recoverSwaps completes the swaps that a crash interrupted. A .log.swap file replaces every segment
// that starts within its offsets, because compaction keeps the last batch of a group. It returns the
// names in the directory afterwards.
func (r *recovery) recoverSwaps() ([]string, error) {
	names, err := r.dir.recoverRecopy()
	if err != nil {
		return nil, err
	}
	swapped := false
	for _, name := range names {
		base, ok := logfile.ParseName(strings.TrimSuffix(name, logfile.SwapSuffix), logfile.LogSuffix)
		if !ok || !strings.HasSuffix(name, logfile.SwapSuffix) {
			continue
		}
		end, err := r.swapEnd(r.dir.file(name), base)
		if r.tolerates(err) {
			continue // sweep removes it, and the remaining old segments are used
		}
		if err != nil {
			return nil, err
		}
		var covered []int64
		for _, name := range names {
			if old, ok := logfile.ParseName(name, logfile.LogSuffix); ok && old > base && old < end {
				covered = append(covered, old)
			}
			if offset, ok := logfile.ParseName(name, logfile.SnapshotSuffix); ok && offset > base && offset < end { // see pruner.swap
				if err := disk.RemoveIfThere(r.dir.fsys, r.dir.file(name)); err != nil {
					return nil, err
				}
			}
		}
		slices.Sort(covered)
		r.dir.log.Info("completing an interrupted compaction", "dir", r.dir.path, "base_offset", base, "end_offset", end, "segments", len(covered)+1)
		if err := r.dir.completeSwap(base, covered); err != nil {
			return nil, err
		}
		swapped = true
	}
	if swapped {
		return r.dir.fsys.ReadDir(r.dir.path)
	}
	return names, nil
}

// swapEnd returns the offset after the last batch of a file.
func (r *recovery) swapEnd(name string, base int64) (end int64, err error) {
	f, err := r.dir.fsys.OpenFile(name, os.O_RDONLY)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	size, err := f.Size()
	if err != nil {
		return 0, err
	}
	sc := &logfile.Scanner{File: f, Limit: size, MaxBatch: r.dir.maxBatch}
	end = base
	for {
		b, at, err := sc.Next()
		if d, ok := errors.AsType[*logfile.Damage](err); ok {
			return 0, &CorruptError{File: name, Offset: d.Pos, Reason: d.Reason}
		}
		if err != nil || b == nil {
			return end, err
		}
		if b.BaseOffset() < end {
			return 0, &CorruptError{File: name, Offset: at, Reason: fmt.Sprintf("the batch begins at offset %d, before %d", b.BaseOffset(), end)}
		}
		end = b.LastOffset() + 1
	}
}
