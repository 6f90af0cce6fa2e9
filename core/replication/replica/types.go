package replica

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/storage/log"
)

// Peers sends fetches to other brokers. interbroker.Pool implements it. Fetch takes ownership of
// buffer; the memory that it returns holds the response's records and can be the next buffer.
type Peers interface {
	Fetch(ctx context.Context, broker int32, lane string, req *kmsg.FetchRequest, buffer []byte) (resp *kmsg.FetchResponse, memory []byte, err error)
	StartFetch(ctx context.Context, broker int32, lane string, req *kmsg.FetchRequest, buffer []byte) (interbroker.StartedFetch, error)
	Pace(broker int32) interbroker.Pace
}

// ISRChanger sends AlterPartition requests to the active controller. controller.Client implements it.
// After an error, the outcome is unknown.
type ISRChanger interface {
	Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
}

// Isolation is what a consumer may see, numbered as on the wire.
type Isolation int8

// The isolation levels.
const (
	ReadUncommitted Isolation = 0 // up to the high watermark
	ReadCommitted   Isolation = 1 // up to the last stable offset
)

type (
	// Producer is a producer's state in a partition's log.
	Producer = log.Producer
	// TransactionGuard decides whether a producer's transaction may write to a partition.
	TransactionGuard = log.TransactionGuard
)

// AppendOptions holds the optional parameters of an append.
type AppendOptions struct {
	// Internal appends come from this broker's own coordinators. They may hold control
	// and transactional batches.
	Internal bool
	// LeaderEpoch, if not nil, makes the append fail with NOT_LEADER_OR_FOLLOWER in any other epoch.
	LeaderEpoch *int32
	// Transaction is set for markers, and if the client writes as a transactional producer.
	// Without it a client's transactional batches are refused.
	Transaction *log.TransactionGuard
	// DeferSync leaves the sync to a later append, to any partition, or to Manager.StartDeferredSync.
	DeferSync bool
	// Deadline, unless it is zero, ends the waits of all appends of one request.
	Deadline time.Time
}

// Appended is where a produce request landed. It is not acknowledged yet: see
// Partition.AwaitAcks.
type Appended struct {
	First, Last  int64 // offsets of the first and last record
	End          int64 // the offset that the high watermark must reach
	LeaderEpoch  int32 // leader epoch of the append
	LogStart     int64
	MaxTimestamp int64 // milliseconds since the Unix epoch
	AppendTime   int64 // the broker's timestamp in milliseconds with LogAppendTime, else -1
	// Duplicate is set if an idempotent producer sent this before. The offsets are those of the
	// original append.
	Duplicate bool
}

// Follower identifies a fetching follower.
type Follower struct {
	ID    int32
	Epoch int64 // broker epoch, or -1 if the request has none
}

// ReadRequest is one partition of a Fetch. Its zero value is not useful: the
// epochs are -1 when unknown.
type ReadRequest struct {
	Offset int64
	// Sent is the end of the records that are on their way to a follower, or 0. The result continues them.
	Sent     int64
	MaxBytes int
	// MinOne returns the first batch whole even if it is above MaxBytes (KIP-74).
	MinOne bool
	// CurrentLeaderEpoch is the epoch that the reader believes is current, or -1.
	CurrentLeaderEpoch int32
	// LastFetchedEpoch is the epoch of the last record that the reader has, or -1. It is used to detect
	// divergence (KIP-595).
	LastFetchedEpoch int32
	// Replica is nil for consumers. Only requests on the cluster listener may set it.
	Replica *Follower
	// DurableEnd is the follower's safe end under its own sync mode. -1 means the same as Offset.
	DurableEnd int64
	// KnownMark is the last high watermark that the follower received, or -1. A higher value is
	// sent even without records.
	KnownMark int64
	// PartitionEpoch is the latest partition epoch that the follower had applied at Offset, or
	// -1. It distinguishes a recreated replica from its predecessor.
	PartitionEpoch int32
	// LogStart is the first offset of a follower's log.
	LogStart  int64
	Isolation Isolation
	// Nearby are the brokers in a consumer's rack, which may serve it as followers (KIP-392).
	Nearby []int32
	// Watched is the partition's entry in FetchPlan.Watchlist, if there is one.
	Watched *Watched
	// MaxOffsets, unless it is 0, leaves out the batches that begin that far after the first record. Whatever a read
	// returns is checked, so a reader should not ask for more than it can use.
	MaxOffsets int64

	unchecked bool // the caller checks the records; see longPoll.check
	blocks    int  // how many earlier results of the response are tiered
}

// from returns the first offset to read.
func (r *ReadRequest) from() int64 { return max(r.Offset, r.Sent) }

// EpochEnd is an epoch and the offset after its last record.
type EpochEnd struct {
	Epoch     int32
	EndOffset int64
}

// ReadResult is the answer to a ReadRequest. The offsets are also set along with an
// OFFSET_OUT_OF_RANGE error.
type ReadResult struct {
	// Records locates whole batches, and is nil if there are none. The caller must release it.
	Records       *log.Span
	HighWatermark int64
	LastStable    int64
	LogStart      int64
	// Aborted lists the aborted transactions that overlap Records, in marker order. It is nil unless
	// the isolation is ReadCommitted.
	Aborted []log.AbortedTransaction
	// Downloading means that the records are on their way from the object store. A Watched entry of the partition is
	// touched when the read should be repeated.
	Downloading bool
	// Diverging is set if the reader's log is not a prefix of this one: it has to truncate to their
	// common prefix. Records is then empty.
	Diverging *EpochEnd
	// ReadFrom is set if the consumer should read from that replica. Records is then empty.
	ReadFrom *int32

	tiered bool // Records holds a block of the cache
}

// PartitionState is a snapshot of a partition's state.
type PartitionState struct {
	Leader         bool // this broker leads it
	LeaderID       int32
	LeaderEpoch    int32
	PartitionEpoch int32
	Replicas, ISR  []int32 // as committed; must not be changed
	HighWatermark  int64
	Start, End     int64
	Durable        int64 // everything before it is on this broker's stable storage
}
