package quarantine

import (
	"errors"
	"fmt"
	"os"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/adminrpc"
	"github.com/quorate/quorate/protocol/record"
)

// SaveStream durably sets aside the batches that read passes to add, in one entry for each origin. An origin's batches must
// be in order. No entry appears unless read succeeds. The error matches syscall.ENOSPC if there is not enough room.
func (s *Store) SaveStream(reason string, read func(add func(o Origin, batches []byte) error) error) error {
	c := collection{store: s, reason: reason, byOrigin: map[Origin]*growingEntry{}}
	err := read(c.add)
	for _, e := range c.entries {
		if err == nil {
			err = c.finish(e)
		}
		if err != nil {
			err = errors.Join(err, s.fs.RemoveAll(e.dir))
		}
	}
	return err
}

// A collection is the entries of one SaveStream. It keeps no file open, because there may be thousands.
type collection struct {
	store    *Store
	reason   string
	entries  []*growingEntry
	byOrigin map[Origin]*growingEntry
	bytes    int64
}

type growingEntry struct {
	origin       Origin
	note         note
	dir, segment string
	size         int64
}

func (c *collection) add(o Origin, batches []byte) error {
	c.bytes += int64(len(batches))
	// What is written has already left the free space, so it counts only as far as it makes this a large copy.
	if err := c.store.checkRoom(min(c.bytes, chunk+int64(len(batches)))); err != nil || len(batches) == 0 {
		return err
	}
	var end int64
	for b, err := range record.Split(batches) {
		if err != nil {
			return fmt.Errorf("set aside %s: %w: %w", o, disk.ErrDamaged, err)
		}
		end = b.LastOffset() + 1
	}
	e, err := c.entry(o, record.Batch(batches).BaseOffset())
	if err != nil {
		return err
	}
	f, err := c.store.fs.OpenFile(e.segment, os.O_RDWR|os.O_CREATE)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(batches, e.size)
	e.size, e.note.Offsets.End = e.size+int64(len(batches)), end
	return errors.Join(err, f.Close())
}

// entry returns the entry of an origin. A new one begins at offset first.
func (c *collection) entry(o Origin, first int64) (*growingEntry, error) {
	if e := c.byOrigin[o]; e != nil {
		return e, nil
	}
	e := &growingEntry{origin: o, note: newNote(o, adminrpc.Records, c.reason)}
	e.note.Name, e.note.Offsets = copyName(o), &adminrpc.Range{Start: first}
	e.dir = c.store.path(e.note.Name + unfinishedSuffix)
	e.segment = logfile.Name(e.dir, first, logfile.LogSuffix)
	c.entries, c.byOrigin[o] = append(c.entries, e), e
	return e, c.store.fs.MkdirAll(e.dir)
}

func (c *collection) finish(e *growingEntry) error {
	_, err := c.store.create(e.origin, e.note, func(string) error {
		f, err := c.store.fs.OpenFile(e.segment, os.O_RDWR)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
	return err
}
