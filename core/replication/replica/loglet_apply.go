package replica

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/loglet"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
)

// carried makes an onLoglet the loglet.Partition of its member.
//
// A batch is identified by its offset and leader epoch, because each epoch has one leader, which never rewrites an
// offset. A batch that the log already has is therefore skipped, whether this broker appended it as the leader or applied
// it before a restart.
type carried struct{ r *onLoglet }

// attached runs f under the mutex, unless the partition has left. A disk error also fails the partition.
func (c carried) attached(f func(r *onLoglet) error) (err error) {
	c.r.mu.Lock()
	if c.r.image != nil {
		err = f(c.r)
	}
	c.r.mu.Unlock()
	if errors.Is(err, log.ErrFailed) {
		c.r.fail(fmt.Errorf("apply a loglet to %s: %w", c.r, err))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", c.r, err)
	}
	return nil
}

// removing is like attached, for an f that may remove records. It sets them aside if f needs that, and repeats f.
func (c carried) removing(f func(r *onLoglet) error) error {
	err := c.r.discarder.withAside(func() error { return c.attached(f) }, c.r.wakeAll)
	if !errors.Is(err, errNotAside) {
		return err
	}
	// The partition will return to in-sync replicas. Without a dispute, it would then truncate the records unsaved.
	return c.attached(func(r *onLoglet) error { return errors.Join(err, r.dispute.begin()) })
}

// Restore implements loglet.Partition.
func (c carried) Restore(end int64) error {
	moved := false
	err := c.attached(func(r *onLoglet) error {
		if r.log.End() < end {
			return fmt.Errorf("%w: its log ends at offset %d, but had synced up to %d", loglet.ErrIncomplete, r.log.End(), end)
		}
		r.settled.Store(end)
		moved = r.raiseHighWatermark(end)
		return nil
	})
	if moved {
		c.r.highWatermarkMoved(end)
	}
	return err
}

// Commit implements loglet.Partition.
func (c carried) Commit(batches []byte) (end int64, err error) {
	if err := c.r.saveDispute(); err != nil {
		return 0, err
	}
	moved := false
	err = c.removing(func(r *onLoglet) (err error) {
		if end, err = r.store(batches); err == nil {
			moved = r.raiseHighWatermark(end)
		}
		return err
	})
	if moved {
		c.r.highWatermarkMoved(end)
	}
	return end, err
}

// store appends the batches that the log lacks, and returns the offset after the last one.
func (r *onLoglet) store(batches []byte) (end int64, err error) {
	for len(batches) > 0 {
		b, rest, err := record.Next(batches)
		if err != nil {
			return 0, err
		}
		if err := r.makeWayFor(b); err != nil {
			return 0, err
		}
		if b.LastOffset() >= r.log.End() {
			return r.appendCommitted(batches)
		}
		if has := r.log.EpochAt(b.LastOffset()); has != b.LeaderEpoch() && b.LastOffset() >= r.log.Start() {
			return 0, fmt.Errorf("offset %d has leader epoch %d in its log, and %d in the backend's", b.LastOffset(), has, b.LeaderEpoch())
		}
		end, batches = b.LastOffset()+1, rest
	}
	return end, nil
}

// makeWayFor removes records that a store has lost, if b has taken their place. A store that loses the start of a term
// repeats its leader epoch, so only the bytes tell them from a batch that is being replayed. It fails if they are known to be
// committed.
func (r *onLoglet) makeWayFor(b record.Batch) error {
	base := b.BaseOffset()
	replayed := r.onStore && base >= r.log.Start() && base < r.highWatermark.Load()
	if replayed && !holds(r.log, b) {
		return fmt.Errorf("the backend's log has other records at offset %d than those that are committed", base)
	}
	if !r.mayBeLost(base) {
		return nil
	}
	own, err := r.log.Read(base, base+1, 1, true)
	if err != nil || bytes.Equal(own, b) {
		return err
	}
	return r.removeTail(base)
}

// mayBeLost reports whether a store may have committed the record at an offset, and lost it while no member was running.
func (r *onLoglet) mayBeLost(offset int64) bool {
	return r.onStore && offset < r.discarder.inherited && offset >= r.highWatermark.Load()
}

func (r *onLoglet) appendCommitted(batches []byte) (end int64, err error) {
	if err := checkFromBackend(r.log, batches); err != nil {
		return 0, err
	}
	room, err := r.log.Reserve(len(batches), nil) // never waits, because the commit log is not used
	if err != nil {
		return 0, err
	}
	r.host.space.own.Count(len(batches))
	a, err := r.log.AppendAsFollower(batches, &room)
	r.host.metrics.follower.count(len(batches))
	return a.End, err
}

// checkFromBackend checks that batches continue l. It checks the CRCs again, so that a faulty backend cannot corrupt l.
func checkFromBackend(l *log.Log, batches []byte) error {
	if err := record.Validate(batches, record.Limits{AllowControl: true}); err != nil {
		return fmt.Errorf("records from the backend: %w", err)
	}
	if base := record.Batch(batches).BaseOffset(); base != l.End() {
		return fmt.Errorf("%w: its log ends at offset %d, but the backend's continues at %d", loglet.ErrIncomplete, l.End(), base)
	}
	return nil
}

// Cut implements loglet.Partition.
func (c carried) Cut(end int64, terms int32, onStore bool) error {
	defer c.r.wakeAll()
	return c.removing(func(r *onLoglet) error {
		r.onStore = onStore
		return r.cut(end, terms)
	})
}

// cut deposes the leader first, so that none of its appends follows the cut, and none is acknowledged on the strength of
// its successor's records. The caller holds mu.
func (r *onLoglet) cut(end int64, terms int32) error {
	if terms > r.view.Terms {
		r.view = loglet.View{Terms: terms, Leader: metadata.NoLeader}
		if err := r.publish(); err != nil {
			return err
		}
	}
	// Records of the new epoch or a later one are from after this entry, which is being replayed.
	epoch := r.image.epoch + terms - r.image.terms
	if r.onStore && skipsEpoch(r.log, end, epoch) {
		return fmt.Errorf("the backend's log ends at offset %d, but the records up to %d are committed and deleted", end, r.log.Start())
	}
	if end < r.log.Start() || end >= r.log.End() || r.log.EpochAt(end) >= epoch {
		return nil
	}
	return r.removeTail(end)
}

// removeTail removes the records from an offset on, which the backend's log lacks.
func (r *onLoglet) removeTail(from int64) error {
	tail := discard{from: from}
	if r.mayBeLost(from) {
		tail.doubt = "the backend's store lacked these records after a restart"
		if err := r.checkUnlinked(from); err != nil {
			return err
		}
	}
	oldEnd := r.log.End()
	err := r.discarder.remove(tail)
	if errors.Is(err, errCommitted) {
		return fmt.Errorf("the backend's log ends at offset %d, but the records up to %d are committed", from, r.highWatermark.Load())
	}
	if err == nil {
		r.logger.Info("removing records that the last leader did not commit", "from", from, "end", oldEnd)
	}
	return err
}

// checkUnlinked refuses a cut inside a segment that is set aside as a link. Unlike a follower, a member cannot drop the
// whole segment and fetch its earlier records again.
func (r *onLoglet) checkUnlinked(cut int64) error {
	to, err := r.discarder.spareLinked(cut)
	if err == nil && to != cut {
		return fmt.Errorf("%w: the disk has no room for a copy from offset %d on", errNotAside, cut)
	}
	return err
}

// MoveStart implements loglet.Partition.
func (c carried) MoveStart(offset int64, index uint64) error {
	return c.attached(func(r *onLoglet) error {
		if offset > r.highWatermark.Load() {
			return fmt.Errorf("records before offset %d are to be deleted, but only those before %d are committed", offset, r.highWatermark.Load())
		}
		if offset <= r.moved.offset {
			return nil
		}
		if r.syncedByAll(r.moved) {
			r.moved.before = r.log.Start()
		}
		r.moved.offset, r.moved.index = offset, index
		return nil
	})
}

// Show implements loglet.Partition.
func (c carried) Show(v loglet.View) {
	c.r.published(c.attached(func(r *onLoglet) error {
		r.view = v
		if v.OnStore {
			r.doubtStore(v)
		}
		return r.publish()
	}))
}

// doubtStore keeps a dispute open while this log may have the last copy of records that a store loses. The partition may be on
// in-sync replicas again before this broker returns, and nothing else would then keep a follower from removing them.
func (r *onLoglet) doubtStore(v loglet.View) {
	sealedByAnother := v.Sealed && v.Leader != metadata.NoLeader && v.Leader != r.host.cfg.BrokerID
	switch {
	case sealedByAnother: // that leader has the same records, and keeps its dispute
		r.dispute.drop()
	case !v.Sealed && !r.host.risks.Disputed(r.key.dirID()):
		r.dispute.note()
		r.unsavedDispute.Store(true)
	}
}

// saveDispute makes a new dispute durable before the first record is acknowledged. The caller does not hold mu.
func (r *onLoglet) saveDispute() error {
	if !r.unsavedDispute.CompareAndSwap(true, false) {
		return nil
	}
	if err := r.host.risks.SaveDisputes(); err != nil {
		r.unsavedDispute.Store(true)
		return fmt.Errorf("%s: %w", r, err)
	}
	return nil
}

// Sync implements loglet.Partition. It holds no lock while it waits for the disk. Moving the start is safe even if the
// partition leaves meanwhile, because only committed records are deleted.
func (c carried) Sync(ctx context.Context, end int64) error {
	c.r.mu.Lock()
	start := c.r.moved.offset
	c.r.mu.Unlock()
	err := c.r.log.Sync(ctx, end)
	if err == nil {
		err = c.r.discarder.deleteBefore(start)
	}
	return c.attached(func(*onLoglet) error { return err })
}

// Committed implements loglet.Partition.
func (c carried) Committed() int64 { return c.r.highWatermark.Load() }

// Settle implements loglet.Partition.
func (c carried) Settle(end int64) { c.r.settled.Store(end) }

// Settled implements loglet.Partition.
func (c carried) Settled() int64 { return c.r.settled.Load() }
