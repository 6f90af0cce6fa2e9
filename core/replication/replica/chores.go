package replica

import (
	"time"

	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/replication/replica/housekeeping"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/minfreespace"
)

// logOwner makes a Partition the housekeeping.Owner of its log. Every replica has its own chores, whether
// it leads or not. Nothing above the high watermark is deleted or compacted.
type logOwner struct{ *Partition }

// inUse returns the leadership, or nil if the partition is not open, retired or failed.
func (o logOwner) inUse() *leadership {
	if o.failure.Load() != nil {
		return nil
	}
	return o.leadership.Load()
}

func (o logOwner) InUse() bool { return o.inUse() != nil }

func (o logOwner) FlushPolicy() (housekeeping.FlushPolicy, bool) {
	l := o.inUse()
	if l == nil || l.onLoglet() { // its checkpoints sync the log
		return housekeeping.FlushPolicy{}, false
	}
	return l.flushPolicy(), true
}

// RetentionPolicy exempts a follower outside the ISR, which would delete records and then fetch them
// again. It follows the leader's log start instead.
func (o logOwner) RetentionPolicy() (log.RetentionPolicy, bool) {
	l := o.inUse()
	if l != nil && o.tier.pointer.Load() != nil {
		return o.localRetention(l)
	}
	if l == nil || !l.settings.deletes || !l.mine && !l.inISR(o.host.cfg.BrokerID) {
		return log.RetentionPolicy{}, false
	}
	return l.settings.retentionPolicy(o.highWatermark.Load()), true
}

func (o logOwner) CleanPolicy() (log.CleanPolicy, bool) {
	l := o.inUse()
	if l == nil || !l.settings.compacts || o.tier.pointer.Load() != nil { // a tombstone could not reach tiered records
		return log.CleanPolicy{}, false
	}
	s, mark := l.settings, o.highWatermark.Load()
	level, ratio := o.host.space.own.Level(), s.minDirtyRatio
	if level >= minfreespace.Low { // refused producers could never reach the ratio
		ratio = 0
	}
	upTo := l.via.Compactable()
	markersBefore, tombstones := o.markers.keep(o.absence(), o.log.LastStable(mark), mark, o.log.End())
	return log.CleanPolicy{
		UpTo:              upTo,
		MinDirtyRatio:     ratio,
		Urgent:            level >= minfreespace.Full && level < minfreespace.Exhausted, // a roll that finds no space stops the node
		MinLag:            s.minCompactionLag,
		MaxLag:            s.maxCompactionLag,
		DeleteRetention:   s.deleteRetention,
		KeepMarkersBefore: markersBefore,
		KeepTombstones:    tombstones,
	}, true
}

func (o logOwner) Synced() { o.via().Synced(time.Now()) }

func (o logOwner) Expired() {
	o.subscribers.notifyAll()
	o.via().Expired()
}

func (o logOwner) Failed(doing string, err error) {
	_ = o.logError(doing, err) // recorded as the partition's failure
}

// allChores yields the chores of every open partition.
func (t *partitionTable) allChores(yield func(*housekeeping.Chores) bool) {
	for p := range trie.Values(t.current()) {
		if !yield(p.chores) {
			return
		}
	}
}
