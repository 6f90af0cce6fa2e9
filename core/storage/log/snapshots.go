package log

import (
	"errors"
	"slices"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
)

// snapshots manages a log's producer snapshot files. The writer's mutex guards it.
type snapshots struct {
	dir     *directory
	offsets []int64 // offsets of the files on disk, ascending
	mid     midSnapshot
}

// midSnapshot locates the latest producer snapshot inside a segment.
type midSnapshot struct {
	base     int64 // base offset of the segment
	position int64 // bytes
	offset   int64 // offset of the snapshot
}

// snapshotBytes is how much a segment grows between producer snapshots. It bounds the batches
// that recovery replays.
const snapshotBytes = 32 << 20

// take writes a snapshot of producers, which must be current as of offset. If sync is false, the CRC
// reveals a torn file until syncSnapshot is called. An existing snapshot may be the only trace of a producer, so it is replaced
// atomically and durably.
func (ss *snapshots) take(producers *producer.State, offset int64, sync bool) error {
	name, state := ss.dir.offsetFile(offset, logfile.SnapshotSuffix), producers.Snapshot()
	i, there := slices.BinarySearch(ss.offsets, offset)
	var err error
	switch {
	case there:
		return errors.Join(disk.ReplaceFile(ss.dir.fsys, name, state), ss.dir.unsynced.discard(offset))
	case sync:
		err = disk.WriteFile(ss.dir.fsys, name, state, true)
	default:
		err = ss.dir.writeSnapshot(offset, state)
	}
	if err != nil {
		return err
	}
	ss.offsets = slices.Insert(ss.offsets, i, offset)
	return nil
}

// remove removes the snapshots whose offsets match.
func (ss *snapshots) remove(match func(offset int64) bool) (err error) {
	ss.offsets = slices.DeleteFunc(ss.offsets, func(offset int64) bool {
		if err != nil || !match(offset) {
			return false
		}
		err = errors.Join(ss.dir.unsynced.discard(offset), disk.RemoveIfThere(ss.dir.fsys, ss.dir.offsetFile(offset, logfile.SnapshotSuffix)))
		return err == nil
	})
	return err
}

// removeBeyond durably removes the snapshots after end. If a power cut restored such a snapshot,
// it would be trusted once the log had grown past it.
func (ss *snapshots) removeBeyond(end int64) error {
	before := len(ss.offsets)
	err := ss.remove(func(offset int64) bool { return offset > end })
	if err != nil || len(ss.offsets) == before {
		return err
	}
	return ss.dir.sync()
}

// refresh takes a snapshot if the active segment has grown by snapshotBytes, and removes the previous
// snapshot unless a segment now starts there. The caller syncs the new file and the directory.
func (ss *snapshots) refresh(producers *producer.State, v *view, end int64) error {
	s, old := v.active(), ss.mid
	if old.base != s.base {
		ss.mid = midSnapshot{base: s.base, offset: s.base}
	}
	size := s.size.Load()
	if size-ss.mid.position >= snapshotBytes {
		if err := ss.take(producers, end, false); err != nil {
			return err
		}
		ss.dir.dirty.Store(true)
		ss.mid = midSnapshot{base: s.base, position: size, offset: end}
	}
	if old == ss.mid || v.beginsAt(old.offset) {
		return nil
	}
	return ss.remove(func(offset int64) bool { return offset == old.offset })
}

// load fills state from the newest readable snapshot at or before offset latest and returns its offset,
// or 0 if there is none. It removes the unreadable snapshots that it encounters.
func (ss *snapshots) load(state *producer.State, latest int64) (int64, error) {
	for _, offset := range slices.Backward(ss.offsets) {
		if offset > latest {
			continue
		}
		b, err := disk.ReadFile(ss.dir.fsys, ss.dir.offsetFile(offset, logfile.SnapshotSuffix))
		if err == nil {
			err = state.Load(b, ss.dir.now())
		} else if !isDamage(err) {
			return 0, err
		}
		if err == nil {
			return offset, nil
		}
		ss.dir.log.Warn("ignoring producer snapshot", "dir", ss.dir.path, "offset", offset, "error", err)
		if err := ss.remove(func(o int64) bool { return o == offset }); err != nil {
			return 0, err
		}
	}
	return 0, nil
}
