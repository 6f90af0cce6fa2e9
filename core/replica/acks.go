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
	if acks != AcksAll && acks != AcksLeader {
		return nil
	}
	if done, err := p.Acked(a, acks); done {
		return err
	}
	began := time.Now()
	done, err := p.replication.Await(ctx, a, acks)
	if !done {
		return protocol.Errorf(protocol.RequestTimedOut, "offset %d of %s was not acknowledged in time", a.Last, p)
	}
	p.waited(a, began)
	return err
}

// Acked reports whether AwaitAcks would return without waiting, and with which error. acks must not be 0.
func (p *Partition) Acked(a Appended, acks int16) (done bool, err error) {
	return p.replication.Acked(a, acks)
}

// committed is called after the commit log has made more of the log durable, or has
// failed.
func (p *Partition) committed() {
	if p.replication.Leadership() == nil {
		return // not open yet, or retired
	}
	if err := p.log.Err(); err != nil && !errors.Is(err, log.ErrClosed) {
		p.fail(fmt.Errorf("commit %s: %w", p, err))
		return
	}
	now := time.Now()
	p.synced.note(p.log.Durable(), now)
	p.replication.Synced(now)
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
