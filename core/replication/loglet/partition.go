package loglet

import (
	"context"
	"errors"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// ErrIncomplete is returned by Restore and Commit if the log lacks records that the backend no longer has. The member
// continues without that partition.
var ErrIncomplete = errors.New("the replica has lost records")

// Partition is a partition's log, as a member drives it. Once the partition has left the loglet, every method does
// nothing and succeeds.
//
// After a restart, a member applies entries again that the log may already hold, or even have deleted. No method may
// therefore remove a committed record.
type Partition interface {
	// Restore says that the records before end are committed and durable. It fails if the log lacks them.
	Restore(end int64) error
	// Commit makes the log hold these batches, and returns the offset after them. They are committed.
	// batches is not retained.
	Commit(batches []byte) (end int64, err error)
	// Cut is called when the loglet's terms have grown to this count. It deposes the former leader, and removes
	// what that appended from end on. If the log is onStore, it first sets aside records from before this process
	// started: the store may have committed them, and lost them while no member was running.
	Cut(end int64, terms int32, onStore bool) error
	// MoveStart notes that the next Sync deletes the records before offset. index is that of the entry which says so.
	MoveStart(offset int64, index uint64) error
	// Show publishes who leads.
	Show(v View)
	// Sync makes the records before end durable in the log's own files, and moves its start.
	Sync(ctx context.Context, end int64) error
	// Committed returns the high watermark. After a restart it may be ahead of what has been applied.
	Committed() int64
	// Settle says that every member has the records before end durably.
	Settle(end int64)
	// Settled returns the last end that Restore or Settle was given.
	Settled() int64
	// Salvage is like Commit for batches that may not be committed. It leaves the high watermark alone.
	Salvage(batches []byte) error
	// Copy describes the log.
	Copy() election.Copy
}

// A View is a partition's leadership as far as this member has applied the log.
type View struct {
	Terms  int32 // see metadata.Loglet.Terms
	Leader int32 // metadata.NoLeader if it is not known
	// Pipeline takes the partition's appends. It is nil unless this broker leads and the partition is not sealed.
	Pipeline *Pipeline
	// OnStore reports that a record is committed once an external store has it, and so before any other member does.
	OnStore bool
	// Sealed reports that this member has applied the partition's seal. Leader is then the one that proposed it, or unknown.
	Sealed bool
}

// A Change tells a member about one of its slots.
type Change struct {
	Topic metadata.UUID
	Index int32 // the partition's number in its topic
	Slot  metadata.Slot
	// Partition is nil if the partition has left or was deleted. If Slot is Leaving, it takes no more appends.
	Partition Partition
}
