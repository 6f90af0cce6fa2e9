package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/log"
	"github.com/quorate/quorate/protocol"
)

// The values of acks, other than 0 for no acknowledgement.
const (
	AcksLeader int16 = 1
	AcksAll    int16 = -1
)

// AwaitAcks waits until an append is safe on this broker (acks=1) or on the whole ISR (acks=-1). Safe
// means on stable storage with SyncAlways, and in the page cache otherwise.
//
// The errors are NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS_AFTER_APPEND, KAFKA_STORAGE_ERROR, and
// REQUEST_TIMED_OUT when ctx ends. The records may still be committed after any of them.
func (p *Partition) AwaitAcks(ctx context.Context, a Appended, acks int16) error {
	on := &p.waiters.highWatermark
	switch acks {
	case AcksAll:
	case AcksLeader:
		on = &p.waiters.safe
	default:
		return nil
	}
	if done, err := p.Acked(a, acks); done {
		return err
	}
	began := time.Now()
	c := make(chan struct{}, 1)
	on.add(c, a.End)
	defer on.remove(c)
	for {
		if done, err := p.Acked(a, acks); done {
			p.waited(a, began)
			return err
		}
		select {
		case <-c:
		case <-ctx.Done():
			return protocol.Errorf(protocol.RequestTimedOut, "offset %d of %s was not acknowledged in time", a.Last, p)
		}
	}
}

// Acked reports whether AwaitAcks would return without waiting, and with which error. acks must not be 0.
// The caller must not hold mu.
//
// It loads the offset before the leadership. An offset seen during the append's epoch must then cover
// the append's own records. In the opposite order, a new leader's records could be mistaken for them.
func (p *Partition) Acked(a Appended, acks int16) (done bool, err error) {
	reached := p.log.Safe()
	if acks == AcksAll {
		reached = p.highWatermark.Load()
	}
	l, err := p.leading(-1)
	switch {
	case err != nil:
		return true, err
	case l.epoch != a.LeaderEpoch:
		return true, p.notLeader()
	case reached >= a.End:
		// If only the leader is in sync, a client expects to read what was acknowledged, as it can in
		// Kafka. The commit log may not have called p.committed yet.
		if len(l.isr) == 1 && p.highWatermark.Load() < a.End {
			p.leader.advanceHighWatermark(time.Now())
		}
		return true, nil
	case acks == AcksAll && l.underMinISR():
		return true, protocol.Errorf(protocol.NotEnoughReplicasAfterAppend, "%s has %d in-sync replicas left, min.insync.replicas is %d", p, len(l.isr), l.minISR())
	}
	return false, nil
}

// appended handles a leader's append that is already safe. Appends that are not yet safe are handled
// by committed. appended asks the log rather than l, because the sync mode may have changed while the
// append waited.
func (p *Partition) appended(l *leadership, end int64) {
	if p.log.Safe() < end {
		return
	}
	p.chores.Appended(l.settings.flush, end)
	p.waiters.safe.reached(end)
	p.leader.advanceHighWatermark(time.Now())
}

// committed is called after the commit log has made more of the log durable, or has
// failed.
func (p *Partition) committed() {
	if p.leadership.Load() == nil {
		return // not open yet, or retired
	}
	if err := p.log.Err(); err != nil && !errors.Is(err, log.ErrClosed) {
		p.fail(fmt.Errorf("commit %s: %w", p, err))
		return
	}
	now := time.Now()
	p.synced.note(p.log.Durable(), now)
	p.safeEndMoved(now)
}

// safeEndMoved acts on newly durable records: it completes acks=1, and lets a leader advance the high
// watermark or a follower report its progress.
func (p *Partition) safeEndMoved(now time.Time) {
	p.waiters.safe.reached(p.log.Safe())
	p.leader.advanceHighWatermark(now)
	p.follower.reportDurable()
}

// waited records how long an acknowledgement waited for the local disk and for replication.
func (p *Partition) waited(a Appended, began time.Time) {
	total := time.Since(began)
	synced := p.synced.at(a.End)
	local := min(total, max(0, synced.Sub(began)))
	if synced.IsZero() && p.log.Durable() >= a.End {
		local = total // the sync has just finished; committed is about to be called
	}
	p.m.metrics.localSync.Observe(local.Seconds())
	p.m.metrics.replication.Observe((total - local).Seconds())
}
