package writeback

import (
	"sync/atomic"

	"github.com/quorate/quorate/core/storage/log/filecache"
)

// WriteBackBytes is how much a log grows between two calls of Log.WriteBack.
const WriteBackBytes = 512 << 10

// Log is what a Manager needs from a partition log. Calls for one log do not overlap.
type Log interface {
	// WriteBack passes recently appended bytes to the disk, without syncing them, and sets the route of the next ones.
	WriteBack(filecache.Route) (Extent, error)
	// Err returns an error if the log has failed or is closed.
	Err() error
}

// An Extent is a part of a log's file whose write-back has started.
type Extent struct {
	File            string
	Position, Bytes int64
	End             int64 // an offset after its last record
	Uncached        bool  // it was written directly; File is not set
}

// A Tracker is one log's link to a Manager. The zero value does nothing.
type Tracker struct {
	manager *Manager
	log     Log
	phase   uint32 // in bytes

	queued   atomic.Bool // its write-back is due
	follower atomic.Bool // the last append was a copy of a leader's
	readers  readers
	fanOut   fanOut

	evictions, evictedEnd atomic.Int64 // see Evictions; written by Run
}

// Init connects the tracker to m, which may be nil. Evenly loaded logs with consecutive numbers are written back
// in turns, rather than all at once.
func (t *Tracker) Init(m *Manager, log Log, number uint32) {
	const goldenRatio = 0x9e3779b9 // its fraction, times 2^32; its multiples are spread evenly
	t.manager, t.log, t.phase = m, log, uint32(uint64(number*goldenRatio)*WriteBackBytes>>32)
}

// Appended records that the log's active segment has grown from one size to another.
func (t *Tracker) Appended(from, to int64, asFollower bool) {
	phase := int64(t.phase)
	if t.manager == nil || (from+phase)/WriteBackBytes == (to+phase)/WriteBackBytes {
		return
	}
	t.follower.Store(asFollower)
	if !t.queued.Swap(true) {
		t.manager.add(t)
	}
}

// idleFollower reports whether the log copies records that it will probably never read.
func (t *Tracker) idleFollower() bool { return t.follower.Load() && t.readers.absent() }

// needsOnlyTheWindow reports whether older records may leave the memory. A leader without readers needs them all, because
// they have yet to be consumed.
func (t *Tracker) needsOnlyTheWindow() bool {
	if t.readers.absent() {
		return t.follower.Load()
	}
	return !t.readers.lagging()
}

// Evictions describes what the Manager has evicted of a log so far.
type Evictions struct{ count, end int64 }

// Spared reports whether no record from an offset on was evicted between earlier and e.
func (e Evictions) Spared(offset int64, earlier Evictions) bool {
	return e.count == earlier.count || offset >= e.end
}

// Evictions lets a reader tell whether records that it has seen will next come from the disk.
func (t *Tracker) Evictions() Evictions { return Evictions{t.evictions.Load(), t.evictedEnd.Load()} }

func (t *Tracker) evicted(e Extent) {
	t.evictedEnd.Store(max(t.evictedEnd.Load(), e.End))
	t.evictions.Add(1)
}

// Read records a read at an offset, so that the records that readers need stay cached.
func (t *Tracker) Read(offset int64) {
	if t.manager != nil {
		t.readers.note(offset)
	}
}

// Sending records that a reader is about to get the offsets [from, end).
func (t *Tracker) Sending(from, end int64) { t.fanOut.addSent(from, end) }
