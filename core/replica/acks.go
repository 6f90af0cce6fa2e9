package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/log"
	"github.com/quorate/quorate/protocol"
)

// The acknowledgements that a producer may ask for, beside 0 for none.
const (
	AcksLeader int16 = 1
	AcksAll    int16 = -1
)

// AwaitAcks waits until an append is acknowledged: with acks=1 on this broker's
// stable storage, with acks=-1 on the whole ISR's; where the topic does not ask for
// SyncAlways, in their page caches. The error is NOT_LEADER_OR_FOLLOWER
// if leadership was lost meanwhile, NOT_ENOUGH_REPLICAS_AFTER_APPEND, REQUEST_TIMED_OUT
// when ctx ends, KAFKA_STORAGE_ERROR: with each of them the records may
// still become committed.
func (p *Partition) AwaitAcks(ctx context.Context, a Appended, acks int16) error {
	on := &p.waiters.highWatermark
	switch acks {
	case AcksAll:
	case AcksLeader:
		on = &p.waiters.safe
	default:
		return nil
	}
	if done, err := p.acked(a, acks); done {
		return err
	}
	began := time.Now()
	c := make(chan struct{}, 1)
	on.add(c, a.End)
	defer on.remove(c)
	for {
		if done, err := p.acked(a, acks); done {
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

// acked tells if waiting is over, and how it ended.
//
// It loads the offset before the leadership: an offset seen while the epoch of
// the append was still in force can only have been reached by its records. The
// other way round, records of a new leader could be taken for them.
func (p *Partition) acked(a Appended, acks int16) (done bool, err error) {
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
		return true, nil
	case acks == AcksAll && l.underMinISR():
		return true, protocol.Errorf(protocol.NotEnoughReplicasAfterAppend, "%s has %d in-sync replicas left, min.insync.replicas is %d", p, len(l.isr), l.minISR())
	}
	return false, nil
}

// appended is called after records were appended as leader. What is not safe yet the commit
// log tells of. It goes by the log, not by l: the append may have waited, and the topic's
// sync mode have changed meanwhile.
func (p *Partition) appended(l *leadership, end int64) {
	if p.log.Safe() < end {
		return
	}
	p.flusher.flushAfterMessages(l.settings, end)
	p.waiters.safe.reached(end)
	p.leader.advanceHighWatermark(time.Now())
}

// committed is called after the commit log has made more of the log durable, or has
// failed.
func (p *Partition) committed() {
	if p.leadership.Load() == nil {
		return // not open yet, or not here any more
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

// waited counts how long an acknowledgement took, and which part of that was the disk
// of this broker.
func (p *Partition) waited(a Appended, began time.Time) {
	total := time.Since(began)
	synced := p.synced.at(a.End)
	local := min(total, max(0, synced.Sub(began)))
	if synced.IsZero() && p.log.Durable() >= a.End {
		local = total // just now: committed is about to be called
	}
	p.m.metrics.localSync.Observe(local.Seconds())
	p.m.metrics.replication.Observe((total - local).Seconds())
}
