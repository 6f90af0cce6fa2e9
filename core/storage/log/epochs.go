package log

import (
	"slices"
	"sort"
	"sync/atomic"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/protocol/record"
)

// SetEpoch fences leaders of earlier epochs: once it returns, none of their appends succeeds. The fence
// never moves back.
func (l *Log) SetEpoch(epoch int32) { l.writer.raiseFence(epoch) }

// StartEpoch is called by a new leader before it appends. It fences earlier epochs and records that epoch
// starts at End. That entry becomes durable before any record of the epoch does.
func (l *Log) StartEpoch(epoch int32) error { return l.writer.startEpoch(epoch) }

// LatestEpoch returns the newest leader epoch, or -1.
func (l *Log) LatestEpoch() int32 { return l.pub.epochs.latest() }

// EpochAt returns the leader epoch of the record at offset, or -1 if it is unknown.
func (l *Log) EpochAt(offset int64) int32 { return l.pub.epochs.at(offset) }

// EndOffsetForEpoch returns the largest known epoch that does not exceed epoch, and the offset at
// which it ends (KIP-101, KIP-279). If epoch precedes all known epochs, it is returned unchanged with
// the start of the first epoch. ok is false if epoch is newer than the latest.
func (l *Log) EndOffsetForEpoch(epoch int32) (largestEpoch int32, end int64, ok bool) {
	return l.pub.epochs.endOf(epoch, l.pub.end.Load())
}

func (w *writer) raiseFence(epoch int32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fence = max(w.fence, epoch)
}

func (w *writer) startEpoch(epoch int32) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.checkEpoch(epoch); err != nil {
		return err
	}
	w.fence = epoch
	w.pub.epochs.assign(epoch, w.pub.end.Load())
	return nil
}

// epochCache records where each leader epoch starts (KIP-101). Epochs and start offsets both increase
// strictly. It is written under writer.mu and read without a lock.
type epochCache struct {
	entries atomic.Pointer[[]logfile.EpochStart] // never changed after publishing
	dirty   atomic.Bool                          // not yet in the file; cleared by a sync round
}

func (c *epochCache) all() []logfile.EpochStart {
	if p := c.entries.Load(); p != nil {
		return *p
	}
	return nil
}

func (c *epochCache) publish(entries []logfile.EpochStart) {
	c.entries.Store(&entries)
	c.dirty.Store(true)
}

// latest returns the newest epoch, or -1.
func (c *epochCache) latest() int32 {
	if e := c.all(); len(e) > 0 {
		return e[len(e)-1].Epoch
	}
	return -1
}

// assign records that epoch begins at start, replacing any empty epoch there. It ignores an epoch that
// is not newer than the latest.
func (c *epochCache) assign(epoch int32, start int64) {
	old := c.all()
	if epoch < 0 || len(old) > 0 && epoch <= old[len(old)-1].Epoch {
		return
	}
	keep := sort.Search(len(old), func(i int) bool { return old[i].Start >= start })
	c.publish(append(slices.Clip(old[:keep]), logfile.EpochStart{Epoch: epoch, Start: start}))
}

// truncateEnd forgets the epochs that begin at end or later.
func (c *epochCache) truncateEnd(end int64) {
	old := c.all()
	keep := sort.Search(len(old), func(i int) bool { return old[i].Start >= end })
	if keep < len(old) {
		c.publish(slices.Clip(old[:keep]))
	}
}

// forgetUnused forgets the epochs without records in a log with these bounds. A log that has deleted all its records keeps the
// epoch that it has reached, because nothing else shows to which history its start belongs.
func (c *epochCache) forgetUnused(start, end int64) {
	if start == end && end > 0 {
		end++
	}
	c.truncateEnd(end)
}

// truncateStart forgets the epochs that end at start or before; the epoch that
// covers start is moved up to begin there.
func (c *epochCache) truncateStart(start int64) {
	old := c.all()
	first := sort.Search(len(old), func(i int) bool { return old[i].Start > start }) - 1
	if first < 0 || first == 0 && old[0].Start == start {
		return
	}
	kept := slices.Clone(old[first:])
	kept[0].Start = start
	c.publish(kept)
}

// at returns the epoch of the record at offset, or -1.
func (c *epochCache) at(offset int64) int32 {
	e := c.all()
	i := sort.Search(len(e), func(i int) bool { return e[i].Start > offset })
	if i == 0 {
		return -1
	}
	return e[i-1].Epoch
}

// mustBe returns the epoch that the record at offset must have. ok is false if the record could start
// a new epoch, which is impossible if the cache is known to be complete.
func (c *epochCache) mustBe(offset int64, complete bool) (epoch int32, ok bool) {
	e := c.all()
	if len(e) == 0 || offset >= e[len(e)-1].Start && !complete {
		return -1, false
	}
	epoch = c.at(offset)
	return epoch, epoch >= 0
}

// endOf implements Log.EndOffsetForEpoch.
func (c *epochCache) endOf(asked int32, logEnd int64) (epoch int32, end int64, ok bool) {
	e := c.all()
	if asked < 0 || len(e) == 0 {
		return -1, -1, false
	}
	if asked == e[len(e)-1].Epoch {
		return asked, logEnd, true
	}
	next := sort.Search(len(e), func(i int) bool { return e[i].Epoch > asked })
	switch next {
	case len(e):
		return -1, -1, false
	case 0:
		return asked, e[0].Start, true
	}
	return e[next-1].Epoch, e[next].Start, true
}

// beginsWith reports whether b is the first batch of its leader epoch. Compaction keeps that header.
// Otherwise a replica that copies the log would see the epoch start too late, and miss a divergence in
// the previous epoch.
func (c *epochCache) beginsWith(b record.Batch) bool {
	all := c.all()
	i := sort.Search(len(all), func(i int) bool { return all[i].Start >= b.BaseOffset() })
	return i < len(all) && all[i].Start == b.BaseOffset()
}
