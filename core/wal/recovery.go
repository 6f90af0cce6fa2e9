package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/consensus/sdk/datadir"
	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/core/wal/ring"
	"github.com/quorate/quorate/protocol/record"
)

// Logs locates the files of the partition logs during a replay.
type Logs interface {
	// Find returns the directory of a log. If ok is false, the log no longer exists and its frames are
	// dropped.
	Find(fsys disk.FS, o Owner) (dir string, ok bool, err error)
	// Start returns the start offset of the log in dir. salvage is CommitConfig.UnsafeTruncate.
	Start(fsys disk.FS, dir string, salvage bool) (int64, error)
	// Segment returns the path of the segment file with the given base offset.
	Segment(dir string, base int64) string
}

// recover writes the committed frames into the partition logs, makes those durable,
// and begins a new run of the ring. Everything may be done twice.
func (c *Committer) recover(layout Logs) error {
	points, err := DecodePoints(c.ring.State())
	if err != nil {
		return &ring.DamageError{File: filepath.Join(c.cfg.Dir, "checkpoint"), Reason: err.Error()}
	}
	barriers, floors, frames := map[ring.Owner]int{}, map[ring.Owner]floor{}, 0
	err = c.ring.Replay(c.cfg.UnsafeTruncate, func(f ring.Frame) error {
		frames++
		switch {
		case f.Type == ring.Barrier && f.Base > 0:
			if f.Base >= floors[f.Owner].base { // a later compaction may have gone less far
				floors[f.Owner] = floor{frames, f.Base}
			}
		case f.Type == ring.Barrier:
			barriers[f.Owner] = frames
			delete(floors, f.Owner) // a segment that was compacted may be the active one again
			delete(points, ownerOf(f.Owner))
		}
		return nil
	})
	if err != nil {
		return err
	}
	if !c.claim.own {
		if frames > 0 {
			return c.claim.foreign()
		}
		points = map[Owner]Point{} // of others, or of what these logs were long ago
	}
	r := &redo{most: c.cfg.OpenFiles, fsys: c.fsys, layout: layout, unsafe: c.cfg.UnsafeTruncate, points: points, logs: map[ring.Owner]*redoLog{}, redone: map[Owner]Place{}}
	for r.left = true; r.left; {
		r.left, r.taken = false, 0
		n := 0
		err = c.ring.Replay(c.cfg.UnsafeTruncate, func(f ring.Frame) error {
			n++
			if f.Type != ring.Batches || n < barriers[f.Owner] || floors[f.Owner].ends(n, f.Base) {
				return nil
			}
			return r.frame(f)
		})
		if err = errors.Join(err, r.finish()); err != nil {
			return err
		}
	}
	r.dropGone()
	c.redone = r.redone
	if frames > 0 {
		c.log.Info("replayed commit log", "dir", c.cfg.Dir, "frames", frames, "written", r.written, "logs", len(r.logs))
	}
	if err := c.ring.Begin(encodePoints(points)); err != nil {
		return err
	}
	c.points = points
	return c.claim.bind()
}

// floor is a barrier for the segments below a base.
type floor struct {
	frame int // which one it is
	base  int64
}

// ends tells if the n-th frame, of the segment at base, is not redone.
func (f floor) ends(n int, base int64) bool { return n < f.frame && base < f.base }

// redo writes frames into segments, of as many logs at a time as files may be open. Each has
// one open until its last frame, since a sync for every frame would take hours: that the
// process can open them all must not decide if it can start. For the others the ring is
// read once more.
type redo struct {
	most    int
	fsys    disk.FS
	layout  Logs
	unsafe  bool // go on without a log's checkpoint if that is damaged
	points  map[Owner]Point
	redone  map[Owner]Place // where the last frame of each log ends
	logs    map[ring.Owner]*redoLog
	order   []ring.Owner // of logs, by their first frame
	written int          // frames
	taken   int          // logs that this replay writes to
	left    bool         // there are others
}

// redoLog is one log that frames are written to; its dir is empty if there is none, or if
// an earlier replay has written all of them.
type redoLog struct {
	dir     string
	start   int64 // first offset that can be read
	point   Point
	segment int64     // base of the open one
	file    disk.File // nil: none
	redone  Place     // end of the last frame
}

// frame writes the batches of one frame where they were written before. What a
// checkpoint says to be on stable storage stays as it is.
func (r *redo) frame(f ring.Frame) error {
	l, err := r.logOf(f.Owner)
	if err != nil || l == nil || l.dir == "" {
		return err
	}
	last := int64(-1)
	for b, err := range record.Split(f.Payload) {
		if err != nil {
			return fmt.Errorf("commit log of %s: %w", l.dir, err)
		}
		last = b.LastOffset()
	}
	if l.point.Segment > f.Base || l.point.Segment == f.Base && l.point.Position >= int64(f.Position)+int64(len(f.Payload)) {
		return nil
	}
	if err := r.open(l, f, last); err != nil || l.file == nil {
		return err
	}
	if _, err := l.file.WriteAt(f.Payload, int64(f.Position)); err != nil {
		return fmt.Errorf("redo %s: %w", r.layout.Segment(l.dir, f.Base), err)
	}
	l.redone = Place{Segment: f.Base, Position: int64(f.Position) + int64(len(f.Payload))}
	l.point.Durable = max(l.point.Durable, last+1)
	r.written++
	return nil
}

// logOf returns the log of an owner, and looks for it the first time. It is nil if this
// replay writes to enough others.
func (r *redo) logOf(o ring.Owner) (*redoLog, error) {
	if l := r.logs[o]; l != nil {
		return l, nil
	}
	if r.taken == r.most {
		r.left = true
		return nil, nil
	}
	l := &redoLog{point: NoPoint}
	r.logs[o] = l
	r.order = append(r.order, o)
	dir, ok, err := r.layout.Find(r.fsys, ownerOf(o))
	if err != nil || !ok {
		return l, err
	}
	if p, ok := r.points[ownerOf(o)]; ok {
		l.point = p
	}
	l.dir = dir
	l.start, err = r.layout.Start(r.fsys, dir, r.unsafe)
	r.taken++
	return l, err
}

// open makes the segment of a frame, whose last offset is given, the log's open one. One that is
// not there is made, unless all of it lies before the start: then it was deleted.
func (r *redo) open(l *redoLog, frame ring.Frame, last int64) error {
	base := frame.Base
	if l.file != nil && l.segment == base {
		return nil
	}
	if err := l.settle(); err != nil {
		return err
	}
	name := r.layout.Segment(l.dir, base)
	f, err := r.fsys.OpenFile(name, os.O_RDWR)
	if errors.Is(err, fs.ErrNotExist) {
		if last < l.start {
			return nil
		}
		f, err = r.fsys.OpenFile(name, os.O_RDWR|os.O_CREATE)
	}
	if err != nil {
		return fmt.Errorf("redo: %w", err)
	}
	l.file, l.segment = f, base
	// To write the frames into pages that an earlier process has failed to sync is not enough:
	// see datadir.Rewrite. What lies before the first frame is on stable storage.
	size, err := f.Size()
	if err != nil {
		return fmt.Errorf("redo: %w", err)
	}
	return datadir.Rewrite(f, int64(frame.Position), size)
}

// settle makes the open segment durable and closes it.
func (l *redoLog) settle() error {
	if l.file == nil {
		return nil
	}
	f := l.file
	l.file = nil
	return errors.Join(f.Sync(), f.Close())
}

// finish makes durable what was written.
func (r *redo) finish() error {
	var errs []error
	for _, o := range r.order {
		l := r.logs[o]
		if l.dir == "" {
			continue
		}
		// The directory too: a segment that was there may have been made by the process
		// that died, and never been synced.
		errs = append(errs, l.settle(), r.fsys.SyncDir(l.dir))
		r.points[ownerOf(o)] = l.point
		r.redone[ownerOf(o)] = l.redone
		l.dir = ""
	}
	return errors.Join(errs...)
}

// dropGone forgets the points of logs that are not there any more, so that one that
// is made again in their place begins without.
func (r *redo) dropGone() {
	for o := range r.points {
		if _, ok, err := r.layout.Find(r.fsys, o); err != nil || !ok {
			delete(r.points, o)
		}
	}
}
