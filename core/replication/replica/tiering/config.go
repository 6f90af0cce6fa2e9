// Package tiering moves a broker's old records to the object store, and deletes them there. DESIGN.md has the invariants.
//
// A Service has a Task for each replica that is tiered or has been. Package replica owns the logs and the pointers: it
// tells a Task when they change, and the Task reaches them through an Owner.
package tiering

import (
	"context"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
)

// Config configures a Service.
type Config struct {
	// Interval is how often a growing partition is checked for records to upload. Default 30 s. Kafka:
	// remote.log.manager.task.interval.ms.
	Interval time.Duration
	// UploadAge is how long records wait for their segment to fill up before they are uploaded anyway. Default 15 minutes.
	UploadAge time.Duration
	// DeleteDelay is how long a chunk stays after its records have been deleted. Default 1 hour.
	DeleteDelay func() time.Duration
	// Uploaders is how many partitions upload or delete at a time, and Readers how many blocks are downloaded. Default 10 each.
	Uploaders, Readers int
	// CacheBytes is the memory for reads. Default 128 MiB.
	CacheBytes int64

	// BlockBytes is the unit of downloads. Default 1 MiB.
	BlockBytes int
	// MergeBytes is the size up to which small segments share a chunk. Default 64 MiB.
	MergeBytes int64
	// PageChunks is how many chunks a page of the catalog lists. Default 128.
	PageChunks int
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		DeleteDelay: func() time.Duration { return time.Hour },

		Interval: 30 * time.Second, UploadAge: 15 * time.Minute, Uploaders: 10, Readers: 10, CacheBytes: 128 << 20,
		BlockBytes: 1 << 20, MergeBytes: 64 << 20, PageChunks: 128,
	}
}

// Validate returns an error if a value is out of range.
func (c Config) Validate() error {
	if min(c.Interval, c.UploadAge) <= 0 || c.DeleteDelay == nil || min(c.Uploaders, c.Readers, c.BlockBytes, c.PageChunks) <= 0 || c.CacheBytes <= 0 {
		return fmt.Errorf("the intervals and sizes for tiered storage must be positive: %+v", c)
	}
	return nil
}

// Cluster connects a Service with the controller and the other brokers. controller.TierChanger implements it.
type Cluster interface {
	// ChangeTiers returns once this broker's image shows the outcome.
	ChangeTiers(context.Context, metadata.TierChanges) error
	Call(ctx context.Context, broker int32, lane, name string, args, result any) (bulk []byte, err error)
}

// Policy holds the settings of a topic.
type Policy struct {
	metadata.TieringConfig
	// RetentionMillis and RetentionBytes cover both tiers. Negative means no limit.
	RetentionMillis, RetentionBytes int64
}

// Replica is the state of a local replica at one moment.
type Replica struct {
	Topic   string
	Log     *log.Log
	Pointer *metadata.Tier // nil unless the partition is tiered
	Policy  Policy

	Leader, LeaderEpoch int32
	Leads               bool
	// Withheld means that this broker was elected, but serves nothing until its log is known to continue the chunks.
	Withheld bool

	Committed int64 // the high watermark
	Settled   int64 // no replica in sync needs to copy the records before this offset
}

// Owner is the partition that a Task works for.
type Owner interface {
	// Replica returns false if the partition is not in use.
	Replica() (Replica, bool)
	// Trim deletes the local records before the log start. It also applies the local retention to the records before stored.
	Trim(ctx context.Context, stored int64)
	// Prepend is log.Log.Prepend.
	Prepend(context.Context, log.Prefix) error
	// Restart empties the log and starts it at the pointer's end. If keep is set, it sets all records aside first. It does
	// nothing if the leader epoch has ended, or the log no longer needs a restart.
	Restart(leaderEpoch int32, p *metadata.Tier, producers []byte, keep bool) error
	// Release lets a withheld leader serve.
	Release(leaderEpoch int32)
}
