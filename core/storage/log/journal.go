package log

import (
	"sync/atomic"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/wal"
)

// journal is a log's link to the commit log. Without a participant the log syncs its own files, and the
// methods that concern the commit log do nothing.
type journal struct {
	participant *wal.Participant
	mode        atomic.Uint32 // a SyncMode; changed only inside Log.exclusively
}

func (j *journal) syncMode() SyncMode { return SyncMode(j.mode.Load()) }

// active reports whether appends go through the commit log.
func (j *journal) active() bool { return j.participant != nil && j.syncMode() < SyncOS }

// append queues batches that were just written to a segment. The caller holds writer.mu, which keeps
// frames in offset order.
func (j *journal) append(r *wal.Reservation, s *segment, at int64, batches []byte, end int64) {
	if j.active() {
		j.participant.Append(r, s.file, wal.Place{Segment: s.base, Position: at}, batches, end, j.syncMode() == SyncInterval)
	}
}

// drain ends the commit log's use of the segments written so far. An error fails the log.
func (j *journal) drain() {
	if j.participant != nil {
		j.participant.Drain()
	}
}

func (j *journal) barrier() error {
	if j.participant == nil {
		return nil
	}
	return j.participant.Barrier()
}

func (j *journal) floor(base int64) error {
	if j.participant == nil {
		return nil
	}
	return j.participant.Floor(base)
}

func (j *journal) detach() {
	if j.participant != nil {
		j.participant.Detach()
	}
}

func (j *journal) drop() {
	if j.participant != nil {
		j.participant.Drop()
	}
}

// Directories maps the logs named in the commit log to their directories; ok is false for a log that no
// longer exists. It implements wal.Logs.
type Directories func(wal.Owner) (dir string, ok bool)

// Find returns the directory of a log, unless it was moved away or replaced while the node was down.
func (resolve Directories) Find(fsys disk.FS, o wal.Owner) (dir string, ok bool, err error) {
	if dir, ok = resolve(o); !ok {
		return "", false, nil
	}
	id, ok, err := logfile.ReadTopicID(fsys, dir)
	return dir, ok && id == o.TopicID, err
}

// Start returns the start offset of the log in dir. The first segment stands in for a damaged checkpoint,
// which Open then refuses or salvages.
func (Directories) Start(fsys disk.FS, dir string) (int64, error) {
	c, err := logfile.ReadCheckpoint(fsys, dir)
	if isDamage(err) {
		return firstBase(fsys, dir)
	}
	return c.Start, err
}

// Segment returns the path of a segment's .log file.
func (Directories) Segment(dir string, base int64) string {
	return logfile.Name(dir, base, logfile.LogSuffix)
}

// firstBase returns the base offset of a log's first segment, or 0 if there is none.
func firstBase(fsys disk.FS, dir string) (int64, error) {
	names, err := fsys.ReadDir(dir)
	for _, name := range names { // sorted
		if base, ok := logfile.ParseName(name, logfile.LogSuffix); ok {
			return base, err
		}
	}
	return 0, err
}
