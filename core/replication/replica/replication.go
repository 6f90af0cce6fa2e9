package replica

import (
	"time"

	"github.com/quorate/quorate/core/storage/log"
)

// replication is how a partition is replicated. It decides who leads and which records are committed. A
// Partition does everything that is the same for any such mechanism: it validates batches, reads the log
// and looks up offsets.
//
// The implementations are inSyncReplicas and onLoglet. They share the Partition's localReplica. The one in force
// publishes the leadership, which names it, and the high watermark, and wakes the waiters and subscribers whenever
// these or the log's end change. Errors are *protocol.Error, or heldError.
//
// The fetchers and the isrUpdater are parts of inSyncReplicas that all partitions share, so they use its roles directly.
type replication interface {
	// Apply takes over the partition's state in a new image, possibly from the other implementation.
	Apply(next *leadership, now time.Time)

	// Admit returns an error if the leader l cannot give the guarantee that acks asks for.
	Admit(l *leadership, acks int16) error
	// Append writes valid batches as the leader l, and starts to replicate them.
	Append(l *leadership, batches []byte, opts log.AppendOptions) (log.Appended, error)
	// DeleteRecords starts to move every replica's log start to a committed offset, as the leader l.
	DeleteRecords(l *leadership, offset int64) error
	// Acked reports whether the outcome of an append is known, and returns it.
	Acked(a Appended, acks int16) (done bool, err error)

	// Synced is called after more of the local log has become durable.
	Synced(now time.Time)
	// Expired is called after retention has moved the start of the local log.
	Expired()

	// Compactable returns the offset before which compaction cannot take anything from a replica in sync.
	Compactable() int64
	// NearbyFollower returns a follower in a consumer's rack that the leader l may send it to, or nil.
	NearbyFollower(l *leadership, r ReadRequest) *int32
	// TurnedAway is called when a follower sends a consumer back for records before its start.
	TurnedAway(start int64)
	// LowWatermark returns the smallest log start among the live or electable replicas. Only the leader knows it.
	// The result is below offset until they have all deleted the records before it.
	LowWatermark(offset int64) (int64, error)
}

// heldError means that nothing was written, and that the caller should try again with the next leadership. If the
// backend is merely full, room is closed when that may have changed.
type heldError struct{ room <-chan struct{} }

func (heldError) Error() string { return "the partition takes no writes at the moment" }

// followerServer is what the read path needs in order to serve a follower's fetch.
type followerServer interface {
	checkFollower(l *leadership, r Follower) error
	lacksAll(r ReadRequest) bool
	limit(r ReadRequest, used quotaBytes, room int) (ReadRequest, quotaKinds)
	followerFetched(l *leadership, r ReadRequest, now time.Time)
	attend(id int32, w *Watched, fetchBegan time.Time) bool
	announceStart(id int32, start int64) (news bool)
}

// followers does not depend on the replication in force. Only in-sync replicas have followers that fetch, and a fetch may
// arrive or still be waiting after the partition has joined a loglet; checkFollower refuses it then.
func (p *Partition) followers() followerServer { return &p.inSync.leader }
