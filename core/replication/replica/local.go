package replica

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/metadata/trie"
	"github.com/quorate/quorate/core/replication/replica/housekeeping"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
)

// localReplica is a partition's log and its waiters. A Partition shares it with its replication.
type localReplica struct {
	key    partitionKey
	topic  string
	host   *host
	dir    string
	log    *log.Log
	chores *housekeeping.Chores
	logger *slog.Logger
	tier   tierState

	// mu guards both kinds of replication, so that a change of leadership cannot interleave with their work. It is
	// taken before the log's locks. The leadership and the high watermark are written under it and read without it.
	mu            sync.Mutex
	leadership    atomic.Pointer[leadership] // nil before the first image, and after the partition is retired
	highWatermark watermark
	discarder     discarder
	dispute       dispute

	failure atomic.Pointer[error] // the first disk error; permanent

	waiters     struct{ highWatermark, safe, start waitSet } // producers and DeleteRecords
	subscribers subscribers                                  // fetches
	commitTimer commitTimer
}

// partitionKey identifies a partition. A recreated topic has a different ID.
type partitionKey struct {
	topic     metadata.UUID
	partition int32
}

// Hash implements trie.Key.
func (k partitionKey) Hash() uint64 {
	return trie.Hasher(k.topic.Hash()).Add(uint64(k.partition)).Sum()
}

func (k partitionKey) compare(other partitionKey) int {
	return cmp.Or(bytes.Compare(k.topic[:], other.topic[:]), cmp.Compare(k.partition, other.partition))
}

func (r *localReplica) String() string { return fmt.Sprintf("%s-%d", r.topic, r.key.partition) }

// checkLeader returns l if this broker leads under it in currentEpoch; -1 matches any epoch.
func (r *localReplica) checkLeader(l *leadership, currentEpoch int32) (*leadership, error) {
	l, err := r.checkEpoch(l, currentEpoch)
	if err == nil && !l.mine {
		return nil, r.notLeader()
	}
	return l, err
}

// checkEpoch returns l if this replica is healthy and l is in currentEpoch; -1 matches any epoch.
func (r *localReplica) checkEpoch(l *leadership, currentEpoch int32) (*leadership, error) {
	switch {
	case r.failure.Load() != nil:
		return nil, protocol.Errorf(protocol.KafkaStorageError, "the disk of %s has failed", r)
	case l == nil:
		return nil, protocol.Errorf(protocol.NotLeaderOrFollower, "%s has no replica here any more", r)
	case currentEpoch >= 0 && currentEpoch < l.epoch:
		return nil, protocol.Errorf(protocol.FencedLeaderEpoch, "leader epoch %d of %s is stale; the current epoch is %d", currentEpoch, r, l.epoch)
	case currentEpoch > l.epoch:
		return nil, protocol.Errorf(protocol.UnknownLeaderEpoch, "leader epoch %d of %s is not known here yet; the current epoch is %d", currentEpoch, r, l.epoch)
	case l.withheld:
		return nil, protocol.Errorf(protocol.NotLeaderOrFollower, "%s is catching up with the object store", r)
	}
	return l, nil
}

func (r *localReplica) notLeader() error {
	return protocol.Errorf(protocol.NotLeaderOrFollower, "this broker does not lead %s", r)
}

// lastEpoch returns the epoch of the last record, or -1. The log's own latest epoch
// may be newer and have no records.
func (r *localReplica) lastEpoch() int32 {
	end := r.log.End()
	if end == r.log.Start() {
		return -1
	}
	return r.log.EpochAt(end - 1)
}

// setLeadership publishes next, and tells the listeners if this broker starts a leader epoch or stops leading. The
// caller holds mu, which keeps a partition's events in order.
func (r *localReplica) setLeadership(next *leadership) {
	prev := r.leadership.Load()
	next.moves = next.movesAfter(prev)
	r.leadership.Store(next)
	r.tier.changed()
	if led := prev != nil && prev.mine; led != next.mine || led && prev.epoch != next.epoch {
		r.host.listeners.tell(r.topic, r.key.partition, next.mine, next.epoch)
	}
}

// reconfigure passes a changed configuration to the log. It logs and ignores an invalid one, and returns only disk
// errors. The caller holds mu.
func (r *localReplica) reconfigure(prev, next *leadership) error {
	if prev == nil || prev.logConfig() == next.logConfig() {
		return nil
	}
	err := r.log.Reconfigure(next.logConfig())
	if errors.Is(err, log.ErrFailed) {
		return fmt.Errorf("reconfigure %s: %w", r, err)
	}
	if err != nil {
		r.logger.Error("cannot reconfigure the log; keeping its previous configuration", "error", err)
	}
	return nil
}

// restore clamps the high watermark of the last run to the durable part of the log.
func (r *localReplica) restore(checkpointed int64) {
	r.highWatermark.raise(max(r.log.Start(), min(checkpointed, r.log.Durable())))
}

// raiseHighWatermark reports whether it moved the high watermark. The caller holds mu, and wakes the
// waiters after releasing it.
func (r *localReplica) raiseHighWatermark(to int64) bool {
	moved := r.highWatermark.raise(to)
	if !moved {
		return false
	}
	r.log.DecideTransactions(to)
	r.noteCommit(to)
	if t := r.tier.task.Load(); t != nil {
		t.Grew()
	}
	return true
}

// highWatermarkMoved wakes the readers and producers that wait for the high watermark.
func (r *localReplica) highWatermarkMoved(mark int64) {
	r.waiters.highWatermark.reached(mark)
	r.subscribers.notifyAll()
}

// logError converts a log error for a client. An error that the request did not cause is a disk
// failure, and fails the partition, unless it is damage that a repair can undo.
func (r *localReplica) logError(doing string, err error) error {
	switch {
	case errors.Is(err, log.ErrOffsetOutOfRange):
		return protocol.Errorf(protocol.OffsetOutOfRange, "offset is outside of %s, [%d, %d]", r, r.start(), r.log.End())
	case errors.Is(err, log.ErrFencedEpoch), errors.Is(err, log.ErrClosed):
		return r.notLeader()
	}
	if refused, ok := errors.AsType[*protocol.Error](err); ok {
		return refused
	}
	if damage, ok := errors.AsType[*log.CorruptError](err); ok && !errors.Is(err, log.ErrFailed) {
		return r.damageError(damage)
	}
	r.fail(fmt.Errorf("%s %s: %w", doing, r, err))
	return protocol.Errorf(protocol.KafkaStorageError, "the disk of %s has failed", r)
}

// fail makes the partition answer KAFKA_STORAGE_ERROR permanently, and Manager.Run return err.
func (r *localReplica) fail(err error) {
	if !r.failure.CompareAndSwap(nil, &err) {
		return
	}
	r.host.disk.fail(err)
	r.wakeAll()
}

func (r *localReplica) wakeAll() {
	r.waiters.highWatermark.all()
	r.waiters.safe.all()
	r.waiters.start.all()
	r.subscribers.notifyAll()
}
