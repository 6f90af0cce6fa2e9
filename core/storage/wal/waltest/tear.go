// Package waltest damages segments in the ways that a replay of the commit log must undo.
package waltest

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/wal"
	"github.com/quorate/quorate/core/storage/wal/ring"
)

// Block is the size of what a torn write destroys, in bytes.
const Block = 4096

// Tear models a disk that destroys the blocks that it is writing when the power fails, including their synced bytes.
// Call it after the cut. It zeroes only the bytes that the commit log in dir covers, and returns their number.
// writing returns the path of a segment, and the numbers of its blocks that had unsynced writes.
func Tear(fsys disk.FS, dir string, writing func(o wal.Owner, base int64) (path string, blocks []int64)) (torn int64, err error) {
	extents, err := covered(fsys, dir)
	if err != nil {
		return 0, err
	}
	for _, e := range extents {
		path, blocks := writing(e.owner, e.base)
		for _, b := range blocks {
			from, to := max(e.from, b*Block), min(e.to, (b+1)*Block)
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

// An extent is a part of a segment.
type extent struct {
	owner          wal.Owner
	base, from, to int64
}

// covered returns what the frames carry or name after their logs' barriers and recovery points.
func covered(fsys disk.FS, dir string) (extents []extent, err error) {
	var points map[wal.Owner]wal.Point
	var pointsErr error
	begin := func(in ring.Inspection) { points, pointsErr = wal.DecodePoints(in.Checkpoint.State) }
	_, err = ring.Inspect(fsys, dir, begin, func(f ring.Inspected) error {
		o := wal.Owner{TopicID: f.Owner.ID, Partition: f.Owner.Part}
		e := extent{o, f.Base, int64(f.Position), int64(f.Position) + f.RecordBytes()}
		switch {
		case !f.Needed || f.Padding:
		case f.Type == ring.Barrier:
			extents = slices.DeleteFunc(extents, func(old extent) bool { return old.owner == o && (f.Base == 0 || old.base < f.Base) })
			if f.Base == 0 {
				delete(points, o)
			}
		case points[o].Segment == f.Base:
			e.from = max(e.from, points[o].Position)
			extents = append(extents, e)
		case points[o].Segment < f.Base:
			extents = append(extents, e)
		}
		return nil
	})
	return extents, errors.Join(err, pointsErr)
}

// zero durably clears the bytes between two positions, as far as the file has them.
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
