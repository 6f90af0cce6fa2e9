package coordinator

import (
	"context"

	"github.com/quorate/quorate/core/replication/replica"
)

// Partition is what a shard needs from a partition that this broker leads.
type Partition interface {
	// Append appends one batch if this broker leads in epoch, and returns the offset after it. A
	// *protocol.Error with NOT_LEADER_OR_FOLLOWER, or one that refuses the batch, means that nothing
	// was written; after any other error the batch may be in the log. guard is nil unless the batch
	// belongs to a producer's transaction.
	Append(epoch int32, batch []byte, guard *replica.TransactionGuard) (end int64, err error)
	// AwaitCommitted returns nil once everything before end is committed, and NOT_LEADER_OR_FOLLOWER
	// if this broker stops leading in epoch first.
	AwaitCommitted(ctx context.Context, epoch int32, end int64) error
	// ReadLocal returns whole batches, committed or not, starting with the one that contains offset
	// from, up to the end of the log.
	ReadLocal(from int64, maxBytes int) ([]byte, error)
	// KeepMarkers keeps compaction from removing transaction markers until release is called.
	KeepMarkers() (release func())
	// Bounds returns the log's start and end offsets.
	Bounds() (start, end int64)
}

// Source provides a topic's partitions.
type Source interface {
	// Partition returns a partition of the topic, or an error if this broker has none.
	Partition(partition int32) (Partition, error)
	// OnLeadership registers f to be called whenever this broker begins or ceases to lead a partition
	// of the topic. f does not block.
	OnLeadership(f func(partition int32, leader bool, epoch int32))
}
