package share

import (
	"context"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/coordinator/share/deadletter"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/core/replication/replica"
)

// Config holds a Manager's settings.
type Config struct {
	// Settings returns the current settings of a group.
	Settings func(group string) Settings
	// MaxSessions limits this broker's share sessions (group.share.max.share.sessions).
	MaxSessions int
	// DeadLetters writes the dead letters of the groups that have a topic for them.
	DeadLetters DeadLetterWriter
	// Clock tells the cluster's time. Nil means the machine's clock.
	Clock *clustertime.Cluster
}

// Settings are the settings of one group.
type Settings struct {
	LockDuration  time.Duration // share.record.lock.duration.ms
	DeliveryLimit int16         // share.delivery.count.limit
	MaxLocks      int64         // share.partition.max.record.locks
	Isolation     replica.Isolation
	Renew         bool // share.renew.acknowledge.enable
	DeadLetters   bool // the group has a dead-letter topic
	// Earliest and Age say where a group begins in a partition (share.auto.offset.reset): at its start, else at the first
	// record that is at most Age old, or at its end if Age is zero.
	Earliest bool
	Age      time.Duration
}

// Partition is what a Manager needs of a replica. *replica.Partition implements it.
type Partition interface {
	State() replica.PartitionState
	Read(replica.ReadRequest) (replica.ReadResult, error)
	ListOffset(timestamp int64, currentEpoch int32, isolation replica.Isolation) (offset, foundTimestamp int64, epoch int32, err error)
	EpochEnd(currentEpoch, epoch int32) (largest int32, end int64, err error)
	Watch(*replica.Watched)
	CountFetched(bytes int)
}

// Replicas returns this broker's replica of a partition, or an error for the client.
type Replicas func(topic metadata.UUID, partition int32) (Partition, error)

// DeadLetterWriter writes dead letters durably. *deadletter.Writer implements it.
type DeadLetterWriter interface {
	Write(ctx context.Context, due deadletter.Due) (end int64, obstacle *deadletter.Obstacle)
}

// Store keeps the progress of groups. The group coordinator and Router implement it.
type Store interface {
	ShareProgress(ctx context.Context, req statestore.Request) (statestore.Response, error)
}
