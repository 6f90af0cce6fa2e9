// Package waltest damages segments in the ways that a replay of the commit log must undo.
package waltest

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/core/storage/wal/ring"
)

// Block is the size of what a torn write destroys, in bytes.
const Block = 4096

// Tear simulates torn writes: a disk that loses power destroys the whole blocks that it was writing, including
// the bytes in them that had been synced. Call it after the power cut.
//
// unsynced returns the path of a segment, and the numbers of its blocks that were being written. Within those
// blocks, Tear zeroes only the bytes that the commit log in dir must restore. It returns how many they are.
func Tear(fsys disk.FS, dir string, unsynced func(o wal.Owner, base int64) (path string, blocks []int64)) (torn int64, err error) {
	extents, err := restorableExtents(fsys, dir)
	if err != nil {
		return 0, err
	}
	for _, e := range extents {
		path, blocks := unsynced(e.owner, e.segment)
		for _, b := range blocks {
			from := max(e.from, b*Block)
			to := min(e.to, (b+1)*Block)
			if from >= to {
				continue
			}
			if err := zero(fsys, path, from, to); err != nil {
				return torn, err
			}
			torn += to - from
		}
	}
	return torn, nil
}

// An extent is a range of bytes in a segment.
type extent struct {
	owner    wal.Owner
	segment  int64 // base offset
	from, to int64 // positions; to is exclusive
}

// restorableExtents returns the extents that a replay of the commit log in dir would restore.
func restorableExtents(fsys disk.FS, dir string) ([]extent, error) {
	var r replay
	var pointsErr error
	readPoints := func(in ring.Inspection) { r.points, pointsErr = wal.DecodePoints(in.Checkpoint.State) }
	_, err := ring.Inspect(fsys, dir, readPoints, func(f ring.Inspected) error {
		if f.Needed && !f.Padding {
			r.apply(f.Frame)
		}
		return nil
	})
	return r.extents, errors.Join(err, pointsErr)
}

// replay follows the frames of a commit log as recovery does, but only collects their extents.
type replay struct {
	points  map[wal.Owner]wal.Point
	extents []extent
}

func (r *replay) apply(f ring.Frame) {
	owner := wal.Owner{TopicID: f.Owner.ID, Partition: f.Owner.Part}
	if f.Type == ring.Barrier {
		r.invalidate(owner, f.Base)
		return
	}
	start := int64(f.Position)
	e := extent{owner: owner, segment: f.Base, from: start, to: start + f.RecordBytes()}
	// Recovery restores nothing before the log's recovery point.
	point := r.points[owner]
	if e.segment < point.Segment {
		return
	}
	if e.segment == point.Segment {
		e.from = max(e.from, point.Position)
	}
	r.extents = append(r.extents, e)
}

// invalidate applies a barrier, which cancels a log's frames for the segments below floor. A floor of 0
// cancels all of its frames, and its recovery point.
func (r *replay) invalidate(owner wal.Owner, floor int64) {
	if floor == 0 {
		delete(r.points, owner)
		floor = math.MaxInt64
	}
	r.extents = slices.DeleteFunc(r.extents, func(e extent) bool { return e.owner == owner && e.segment < floor })
}

// zero durably overwrites a range of a file with zeros. It never extends or creates the file.
func zero(fsys disk.FS, path string, from, to int64) error {
	f, err := fsys.OpenFile(path, os.O_RDWR)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil && from < size {
		_, err = f.WriteAt(make([]byte, min(to, size)-from), from)
	}
	return errors.Join(err, f.Sync(), f.Close())
}
