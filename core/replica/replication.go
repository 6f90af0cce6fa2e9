package replica

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/log"
)

// replication is how a partition is replicated. It decides who leads and which records are committed. A
// Partition does everything that is the same for any such mechanism: it validates batches, reads the log
// and looks up offsets.
//
// An implementation shares the Partition's localReplica, and wakes its waiters and subscribers whenever the log's
// end, the high watermark or the leadership changes. Errors are *protocol.Error. inSyncReplicas is the
// only implementation.
type replication interface {
	// Restore is called once, when the log is open, with the high watermark of the last run.
	Restore(checkpointed int64)
	// Apply takes over the partition's state in a new image. It reports whether this broker started a
	// leader epoch or stopped leading.
	Apply(next *leadership, now time.Time) (leadershipChanged bool)
	// Retire ends all work on the log.
	Retire()

	// Leadership returns nil before the first Apply and after Retire. Like HighWatermark, it never waits.
	Leadership() *leadership
	// HighWatermark returns the offset before which all records are committed.
	HighWatermark() int64

	// Admit returns an error if the leader l cannot give the guarantee that acks asks for.
	Admit(l *leadership, acks int16) error
	// Append writes valid batches as the leader l, and starts to replicate them.
	Append(l *leadership, batches []byte, opts log.AppendOptions) (log.Appended, error)
	// Acked reports whether the outcome of an append is known, and returns it.
	Acked(a Appended, acks int16) (done bool, err error)
	// Await is like Acked, but waits for the outcome until ctx ends.
	Await(ctx context.Context, a Appended, acks int16) (done bool, err error)

	// Synced is called when more of the log may be durable, and Expired when retention has moved its start.
	Synced(now time.Time)
	Expired()

	// Followers returns the leader's side of the other replicas.
	Followers() followers
}

// followers serves the requests that come from other replicas or depend on their progress. leaderRole
// implements it and documents the methods.
type followers interface {
	// A follower's fetch.
	checkFollower(l *leadership, f Follower) error
	lacksAll(r ReadRequest) bool
	followerFetched(l *leadership, r ReadRequest, now time.Time)
	limit(r ReadRequest, used quotaBytes, room int) (ReadRequest, quotaKinds)
	attend(id int32, w *Watched, fetchBegan time.Time) bool
	announceStart(id int32, start int64) (news bool)

	// A client's request.
	nearbyFollower(l *leadership, r ReadRequest) *int32
	lowWatermark() (int64, error)
}
