package log

import (
	"errors"
	"os"
	"sync"

	"github.com/quorate/quorate/core/storage/log/filecache"
	"github.com/quorate/quorate/core/storage/log/logfile"
)

// unsyncedSnapshots keeps producer snapshots open from their write until their sync, because the kernel
// may report a failed write only to descriptors that were open at the time. The writer adds files while
// the syncer takes them.
type unsyncedSnapshots struct {
	mu    sync.Mutex
	files map[int64]*filecache.File // by offset; nil while there are none
}

func (u *unsyncedSnapshots) add(offset int64, f *filecache.File) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.files == nil {
		u.files = map[int64]*filecache.File{}
	}
	u.files[offset] = f
}

// take hands the file at offset to the caller, or returns nil.
func (u *unsyncedSnapshots) take(offset int64) *filecache.File {
	u.mu.Lock()
	defer u.mu.Unlock()
	f := u.files[offset]
	delete(u.files, offset)
	if len(u.files) == 0 {
		u.files = nil
	}
	return f
}

// discard closes the file at offset, if there is one, without a sync.
func (u *unsyncedSnapshots) discard(offset int64) error {
	if f := u.take(offset); f != nil {
		return f.Close()
	}
	return nil
}

// writeSnapshot writes a new snapshot and leaves it open for syncSnapshot.
func (d *directory) writeSnapshot(offset int64, state []byte) error {
	f := d.files.LazyCreate(d.fsys, d.offsetFile(offset, logfile.SnapshotSuffix))
	err := f.Truncate(0)
	if err == nil {
		_, err = f.WriteAt(state, 0)
	}
	if err != nil {
		return errors.Join(err, f.Close())
	}
	d.unsynced.add(offset, f)
	return nil
}

// syncSnapshot makes the content of the snapshot at offset durable, if there is one.
func (d *directory) syncSnapshot(offset int64) error {
	if f := d.unsynced.take(offset); f != nil {
		return errors.Join(f.Sync(), f.Close())
	}
	f, err := d.fsys.OpenFile(d.offsetFile(offset, logfile.SnapshotSuffix), os.O_RDWR)
	if isNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return joinClose(f.Sync(), f)
}
