package log

import (
	"slices"

	"github.com/quorate/quorate/core/log/logfile"
	"github.com/quorate/quorate/core/log/producer"
	"github.com/quorate/quorate/core/wal/disk"
)

// snapshots manages a log's producer snapshot files. The writer's mutex guards it.
type snapshots struct {
	dir     *directory
	offsets []int64 // of the files on disk, ascending
	mid     midSnapshot
}

// snapped is the last producer snapshot within a segment.
type midSnapshot struct {
	base     int64 // of the segment
	position int64 // bytes
	offset   int64 // of the snapshot
}

// snapshotBytes is how much a segment grows until the producers' state is written
// again: what recovery reads the headers of.
const snapshotBytes = 32 << 20

// takeSnapshot writes the producers' state at offset, which is the end of what
// they know. Without sync its CRC tells later if a crash tore it. One that is there
// already may be the only trace of a producer, and is replaced at once and durably.
func (ss *snapshots) take(producers *producer.State, offset int64, sync bool) error {
	name, state := ss.dir.offsetFile(offset, logfile.SnapshotSuffix), producers.Snapshot()
	i, there := slices.BinarySearch(ss.offsets, offset)
	if there {
		return disk.ReplaceFile(ss.dir.fsys, name, state)
	}
	if err := disk.WriteFile(ss.dir.fsys, name, state, sync); err != nil {
		return err
	}
	ss.offsets = slices.Insert(ss.offsets, i, offset)
	return nil
}

// removeSnapshots removes those whose offset is to go.
func (ss *snapshots) remove(match func(offset int64) bool) (err error) {
	ss.offsets = slices.DeleteFunc(ss.offsets, func(offset int64) bool {
		if err != nil || !match(offset) {
			return false
		}
		err = disk.RemoveIfThere(ss.dir.fsys, ss.dir.offsetFile(offset, logfile.SnapshotSuffix))
		return err == nil
	})
	return err
}

// removeSnapshotsBeyond removes, durably, the snapshots that know of more than
// the log has: one that a crash brought back would be believed once the log has
// grown past it.
func (ss *snapshots) removeBeyond(end int64) error {
	before := len(ss.offsets)
	err := ss.remove(func(offset int64) bool { return offset > end })
	if err != nil || len(ss.offsets) == before {
		return err
	}
	return ss.dir.sync()
}

// snapshotWithin writes the producers' state if the active segment has grown much
// since it was written, and removes the one before, unless a segment has begun there since.
// The caller makes it durable with the directory; until then its CRC judges it.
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
// or 0 if there is none. It removes the unreadable snapshots that it meets.
func (ss *snapshots) load(state *producer.State, latest int64) (int64, error) {
	for _, offset := range slices.Backward(ss.offsets) {
		if offset > latest {
			continue
		}
		b, err := disk.ReadFile(ss.dir.fsys, ss.dir.offsetFile(offset, logfile.SnapshotSuffix))
		if err != nil {
			return 0, err
		}
		if err = state.Load(b, ss.dir.now()); err == nil {
			return offset, nil
		}
		ss.dir.log.Warn("ignoring producer snapshot", "dir", ss.dir.path, "offset", offset, "error", err)
		if err := ss.remove(func(o int64) bool { return o == offset }); err != nil {
			return 0, err
		}
	}
	return 0, nil
}
