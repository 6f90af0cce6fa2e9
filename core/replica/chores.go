package replica

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/log"
	"github.com/quorate/quorate/core/replica/housekeeping"
)

// logOwner makes a Partition the housekeeping.Owner of its log. Every replica has its own chores, whether
// it leads or not. Nothing above the high watermark is deleted or compacted.
type logOwner struct{ *Partition }

// inUse returns the leadership, or nil if the partition is not open, retired or failed.
func (o logOwner) inUse() *leadership {
	if o.failure.Load() != nil {
		return nil
	}
	return o.replication.Leadership()
}

func (o logOwner) InUse() bool { return o.inUse() != nil }

func (o logOwner) FlushPolicy() (housekeeping.FlushPolicy, bool) {
	l := o.inUse()
	if l == nil {
		return housekeeping.FlushPolicy{}, false
	}
	return l.settings.flush, true
}

// RetentionPolicy exempts a follower outside the ISR, which would delete records and then fetch them
// again. It follows the leader's log start instead.
func (o logOwner) RetentionPolicy() (log.RetentionPolicy, bool) {
	l := o.inUse()
	if l == nil || !l.settings.deletes || !l.mine && !l.inISR(o.m.cfg.BrokerID) {
		return log.RetentionPolicy{}, false
	}
	return l.settings.retentionPolicy(o.replication.HighWatermark()), true
}

func (o logOwner) CleanPolicy() (log.CleanPolicy, bool) {
	l := o.inUse()
	if l == nil || !l.settings.compacts {
		return log.CleanPolicy{}, false
	}
	s, mark := l.settings, o.replication.HighWatermark()
	return log.CleanPolicy{
		UpTo:              mark,
		MinDirtyRatio:     s.minDirtyRatio,
		MinLag:            s.minCompactionLag,
		MaxLag:            s.maxCompactionLag,
		DeleteRetention:   s.deleteRetention,
		KeepMarkersBefore: o.markers.keepBefore(absenceOf(l, o.m.images.Current()), o.log.LastStable(mark), mark, o.log.End()),
	}, true
}

func (o logOwner) Synced() { o.replication.Synced(time.Now()) }

func (o logOwner) Expired() {
	o.subscribers.notifyAll()
	o.replication.Expired()
}

func (o logOwner) Failed(doing string, err error) {
	_ = o.logError(doing, err) // recorded as the partition's failure
}

// allChores yields the chores of every open partition.
func (m *Manager) allChores(yield func(*housekeeping.Chores) bool) {
	for p := range m.partitions.Load().Values() {
		if !yield(p.chores) {
			return
		}
	}
}

func (m *Manager) runHousekeeping(ctx context.Context) error {
	err := m.housekeeper.Run(ctx)
	if err != nil {
		m.fail(err)
	}
	return err
}
