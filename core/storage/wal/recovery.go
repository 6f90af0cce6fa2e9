package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/quorate/quorate/consensus/sdk/durablefs"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/wal/ring"
	"github.com/quorate/quorate/protocol/record"
)

// Logs locates the files of the partition logs during a replay.
type Logs interface {
	// Find returns the directory of a log. If ok is false, the log no longer exists and its frames are
	// dropped.
	Find(fsys disk.FS, o Owner) (dir string, ok bool, err error)
	// Start returns the start offset of the log in dir.
	Start(fsys disk.FS, dir string) (int64, error)
	// Segment returns the path of the segment file with the given base offset.
	Segment(dir string, base int64) string
}

// recover writes the committed frames into the partition logs, syncs them and starts a new run of the
// ring. It is idempotent.
func (c *Committer) recover(layout Logs) error {
	points, err := DecodePoints(c.ring.State())
	if err != nil {
		return &ring.DamageError{File: filepath.Join(c.cfg.Dir, "checkpoint"), Reason: err.Error()}
	}
	barriers, floors, frames := map[ring.Owner]int{}, map[ring.Owner]floor{}, 0
	synced := syncedEnds{}
	err = c.ring.Replay(c.cfg.UnsafeTruncate, func(f ring.Frame) error {
		frames++
		switch {
		case f.Type == ring.InPlace:
			synced.note(f)
		case f.Type == ring.Barrier && f.Base > 0:
			if f.Base >= floors[f.Owner].base { // a later compaction may have covered less
				floors[f.Owner] = floor{frames, f.Base}
			}
		case f.Type == ring.Barrier:
			barriers[f.Owner] = frames
			delete(floors, f.Owner) // a segment that was compacted may be the active segment again
			delete(points, ownerOf(f.Owner))
			delete(synced, f.Owner)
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
		points = map[Owner]Point{} // they are outdated, or belong to other logs
	}
	r := &redo{maxOpen: c.cfg.OpenFiles, fsys: c.fsys, layout: layout, points: points, synced: synced, logs: map[ring.Owner]*redoLog{}, redone: map[Owner]Place{}}
	for r.left = true; r.left; {
		r.left, r.taken = false, 0
		n := 0
		err = c.ring.Replay(c.cfg.UnsafeTruncate, func(f ring.Frame) error {
			n++
			if f.Type == ring.Barrier || n < barriers[f.Owner] || floors[f.Owner].ends(n, f.Base) {
				return nil
			}
			return r.frame(f)
		})
		if err = errors.Join(err, r.finish()); err != nil {
			return err
		}
	}
	r.dropGone()
	c.logs.replayed = r.redone
	if frames > 0 {
		c.log.Info("replayed commit log", "dir", c.cfg.Dir, "frames", frames, "written", r.written, "logs", len(r.logs))
	}
	if err := c.ring.Begin(encodePoints(points)); err != nil {
		return err
	}
	c.logs.points = points
	return c.claim.bind()
}

// floor is a barrier for the segments below a base.
type floor struct {
	frame int // the barrier's index in the replay
	base  int64
}

// ends reports whether the floor invalidates frame n, which belongs to the segment at base.
func (f floor) ends(n int, base int64) bool { return n < f.frame && base < f.base }

// redo writes frames into segments. Each log keeps a file open until its last frame, because a sync
// per frame would take hours. To stay within the limit on open files, one pass handles a limited
// number of logs, and the ring is read again for the rest.
type redo struct {
	maxOpen int
	fsys    disk.FS
	layout  Logs
	points  map[Owner]Point
	synced  syncedEnds
	redone  map[Owner]Place // where the last frame of each log ends
	logs    map[ring.Owner]*redoLog
	order   []ring.Owner // keys of logs, ordered by first frame
	written int          // frames
	taken   int          // logs handled by this pass
	left    bool         // another pass is needed
}

// redoLog is a log that frames are written to. dir is empty if the log does not exist or an earlier
// pass has finished it.
type redoLog struct {
	dir     string
	start   int64 // first offset that can be read
	point   Point
	segment int64     // base offset of the open segment
	file    disk.File // nil if no segment is open
	redone  Place     // end of the last frame
}

// frame writes a frame's batches at their original position, unless they precede the recovery point.
func (r *redo) frame(f ring.Frame) error {
	l, err := r.logOf(f.Owner)
	if err != nil || l == nil || l.dir == "" {
		return err
	}
	last, err := lastOffset(f)
	if err != nil {
		return fmt.Errorf("commit log of %s: %w", l.dir, err)
	}
	if l.point.Segment > f.Base || l.point.Segment == f.Base && l.point.Position >= int64(f.Position)+f.RecordBytes() {
		return nil
	}
	if err := r.open(l, f, last); err != nil || l.file == nil {
		return err
	}
	if err := l.write(f); err != nil {
		return fmt.Errorf("redo %s: %w", r.layout.Segment(l.dir, f.Base), err)
	}
	l.redone = Place{Segment: f.Base, Position: int64(f.Position) + f.RecordBytes()}
	l.point.Durable = max(l.point.Durable, last+1)
	r.written++
	return nil
}

// lastOffset returns the last offset that a frame carries or names.
func lastOffset(f ring.Frame) (last int64, err error) {
	if f.Type == ring.InPlace {
		return f.Range().End - 1, nil
	}
	for b, err := range record.Split(f.Payload) {
		if err != nil {
			return 0, err
		}
		last = b.LastOffset()
	}
	return last, nil
}

// write puts the bytes of a frame into the open segment.
func (l *redoLog) write(f ring.Frame) error {
	var from int64 // the recovery point may lie between the appends of one frame
	if l.point.Segment == f.Base {
		from = l.point.Position
	}
	if f.Type == ring.InPlace {
		return restoreRange(l.file, f.Range(), from)
	}
	return writeFrom(l.file, f.Payload, int64(f.Position), from)
}

// writeFrom writes b at a position, except for the bytes before position from. A log's recovery recognizes an older
// copy of its files by what they lack before the recovery point.
func writeFrom(file disk.File, b []byte, at, from int64) error {
	skip := max(0, from-at)
	if skip >= int64(len(b)) {
		return nil
	}
	_, err := file.WriteAt(b[skip:], at+skip)
	return err
}

// logOf returns the log of an owner, or nil if it has to wait for a later pass.
func (r *redo) logOf(o ring.Owner) (*redoLog, error) {
	if l := r.logs[o]; l != nil {
		return l, nil
	}
	if r.taken == r.maxOpen {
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
	l.start, err = r.layout.Start(r.fsys, dir)
	r.taken++
	return l, err
}

// open opens the segment of a frame that ends with offset last. It creates a missing segment, unless
// the frame precedes the log's start and so was deleted.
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
	// Writing into pages that an earlier process failed to sync is not enough; see durablefs.Rewrite.
	// Everything before the first frame is durable. So are the whole blocks up to the end of a range that was synced in
	// place, which have no other copy and must not be written again.
	size, err := f.Size()
	if err != nil {
		return fmt.Errorf("redo: %w", err)
	}
	return durablefs.Rewrite(f, max(int64(frame.Position), r.synced[frame.Owner][base]), size)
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

// finish syncs the logs of the current pass.
func (r *redo) finish() error {
	var errs []error
	for _, o := range r.order {
		l := r.logs[o]
		if l.dir == "" {
			continue
		}
		// Sync the directory even for existing segments: the crashed process may have created them.
		errs = append(errs, l.settle(), r.fsys.SyncDir(l.dir))
		r.points[ownerOf(o)] = l.point
		r.redone[ownerOf(o)] = l.redone
		l.dir = ""
	}
	return errors.Join(errs...)
}

// dropGone forgets the points of deleted logs, so that a recreated log does not inherit one.
func (r *redo) dropGone() {
	for o := range r.points {
		if _, ok, err := r.layout.Find(r.fsys, o); err != nil || !ok {
			delete(r.points, o)
		}
	}
}
