package replica

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/replication/replica/repair"
	"github.com/quorate/quorate/core/replication/replica/tiering"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/log/writeback"
	"github.com/quorate/quorate/core/storage/wal"
)

// Config configures a Manager.
type Config struct {
	// BrokerID is this broker's node.id.
	BrokerID int32
	// DataDir holds the partitions' directories; log.dirs in Kafka, which may have many.
	DataDir string
	// Clock tells the cluster's time, by which records are dated and expire. Nil means the machine's clock.
	Clock *clustertime.Cluster
	// Log is the base config for logs. Its SegmentBytes, SegmentAge, SegmentJitter,
	// SegmentIndexBytes, IndexIntervalBytes, LogAppendTime and Sync are ignored: each
	// topic's configuration supplies them.
	Log log.Config

	// SkipRecordCheck validates only the header and CRC of produced batches. This is faster, but lets
	// a faulty producer store a batch that no consumer can read. Default false.
	SkipRecordCheck bool

	// Commit configures the commit log that makes appends durable. Its Dir defaults to "wal" under DataDir.
	Commit wal.CommitConfig

	// PageCache configures write-back and bursts.
	PageCache writeback.Config

	// Tiering configures the use of the object store.
	Tiering tiering.Config

	// FS replaces the operating system's file system in tests. It may be nil.
	FS disk.FS
	// Findings names the suspect records that stopped loglets have left. It may be nil.
	Findings *logchecksum.Registry
	// MetadataOnStore reports whether a store has the metadata log. It must not block, and may be nil.
	MetadataOnStore func() bool

	// ReplicaLagTimeMax is how long a follower may be behind before it leaves the
	// ISR. Default 10 s. Kafka: replica.lag.time.max.ms.
	ReplicaLagTimeMax time.Duration
	// FetchMaxWait is how long a leader may hold a follower's fetch without new data.
	// Default 500 ms. Kafka: replica.fetch.wait.max.ms.
	FetchMaxWait time.Duration
	// FetchTimeout is how long beyond FetchMaxWait a follower waits for a response.
	// Default 5 s.
	FetchTimeout time.Duration
	// FetchMinBytes is how many bytes a leader waits for. Default 1. Kafka: replica.fetch.min.bytes.
	FetchMinBytes int
	// FetchMaxBytes limits the size of a fetch response. Default 10 MiB. Kafka:
	// replica.fetch.response.max.bytes.
	FetchMaxBytes int
	// FetchPartitionMaxBytes limits the bytes fetched per partition. Default 1 MiB. Kafka:
	// replica.fetch.max.bytes.
	FetchPartitionMaxBytes int
	// BackoffMin and BackoffMax bound the pause after a failed fetch; it doubles with
	// each failure and is jittered. Defaults 20 ms and 1 s. Kafka:
	// replica.fetch.backoff.ms.
	BackoffMin, BackoffMax time.Duration

	// Static holds the settings from the broker's config file; topics inherit some of them.
	Static metadata.Static
	// RetentionInterval is how often retention is checked. Default 5 minutes. Kafka:
	// log.retention.check.interval.ms.
	RetentionInterval time.Duration
	// CheckpointInterval is how often high watermarks are written to disk. Default 5 s.
	// Kafka: replica.high.watermark.checkpoint.interval.ms.
	CheckpointInterval time.Duration
	// SyncParallel is how many logs are synced to disk, or opened, at a time. Default 16. Raise it on
	// disks that benefit from deep queues.
	SyncParallel int
	// CleanerThreads is how many logs are compacted at a time. Default 1. Kafka:
	// log.cleaner.threads.
	CleanerThreads int
	// CleanerBufferBytes is the memory for keys across all cleaner threads, at 24 bytes per key.
	// Default 128 MiB. Kafka: log.cleaner.dedupe.buffer.size.
	CleanerBufferBytes int
	// CleanerBytesPerSecond limits the cleaner's combined reads and writes. The default, 0, means no
	// limit. Kafka: log.cleaner.io.max.bytes.per.second.
	CleanerBytesPerSecond float64
	// CleanerBackoff is how often the cleaner looks for work. Default 15 s. Kafka:
	// log.cleaner.backoff.ms.
	CleanerBackoff time.Duration
	// Scrub paces the background scrubber. Default: a pass every day, at 8 MiB per second.
	Scrub repair.Pace
	// MaxOpenFiles is the maximum number of open partition files. The default, 0, means half of
	// the process's descriptor limit (RLIMIT_NOFILE).
	MaxOpenFiles int

	limitedFS disk.FS // FS within disk.max.bytes; set by NewManager
}

// DefaultConfig returns the defaults. BrokerID and DataDir have none.
func DefaultConfig() Config {
	return Config{
		Log:                    log.DefaultConfig(),
		Commit:                 wal.DefaultCommitConfig(),
		PageCache:              writeback.DefaultConfig(),
		Tiering:                tiering.DefaultConfig(),
		ReplicaLagTimeMax:      10 * time.Second,
		FetchMaxWait:           500 * time.Millisecond,
		FetchTimeout:           5 * time.Second,
		FetchMinBytes:          1,
		FetchMaxBytes:          10 << 20,
		FetchPartitionMaxBytes: 1 << 20,
		BackoffMin:             20 * time.Millisecond,
		BackoffMax:             time.Second,
		RetentionInterval:      5 * time.Minute,
		CheckpointInterval:     5 * time.Second,
		CleanerThreads:         1,
		CleanerBufferBytes:     128 << 20,
		CleanerBackoff:         15 * time.Second,
		Scrub:                  repair.Pace{Interval: 24 * time.Hour, BytesPerSecond: 8 << 20},
		SyncParallel:           16,
	}
}

// silentAfter returns the longest expected pause between the fetches of a live follower.
func (c Config) silentAfter() time.Duration { return min(c.ReplicaLagTimeMax, 2*c.FetchMaxWait) }

func (c Config) fs() disk.FS {
	return cmp.Or[disk.FS](c.limitedFS, c.FS, disk.OS{})
}

// commit returns the commit log's config with its directories filled in.
func (c Config) commit() wal.CommitConfig {
	if c.MaxOpenFiles > 0 {
		c.Commit.OpenFiles = c.MaxOpenFiles
	}
	return partitiondirs.CommitConfig(c.DataDir, c.Commit)
}

// DirConfig returns the part of the config that package partitiondirs needs.
func (c Config) DirConfig() partitiondirs.Config {
	return partitiondirs.Config{BrokerID: c.BrokerID, DataDir: c.DataDir, FS: c.fs(), Commit: c.commit(), MetadataOnStore: c.MetadataOnStore}
}

// CommitDir returns the directory of the commit log.
func (c Config) CommitDir() string { return c.commit().Dir }

// Validate reports all problems with the config.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(c.BrokerID >= 0, "broker id is %d; it must not be negative", c.BrokerID)
	check(c.DataDir != "", "data directory is empty")
	if err := c.Log.Validate(); err != nil {
		errs = append(errs, err)
	}
	if err := c.commit().Validate(); err != nil {
		errs = append(errs, err)
	}
	for _, d := range []struct {
		name  string
		value time.Duration
	}{
		{"replica lag time", c.ReplicaLagTimeMax},
		{"fetch max wait", c.FetchMaxWait},
		{"fetch timeout", c.FetchTimeout},
		{"minimum fetch back-off", c.BackoffMin},
		{"retention interval", c.RetentionInterval},
		{"checkpoint interval", c.CheckpointInterval},
		{"cleaner back-off", c.CleanerBackoff},
	} {
		check(d.value > 0, "%s is %s; it must be positive", d.name, d.value)
	}
	check(c.CleanerBytesPerSecond >= 0, "cleaner bytes per second is %g; it must not be negative", c.CleanerBytesPerSecond)
	check(c.MaxOpenFiles >= 0, "open file limit is %d; it must not be negative", c.MaxOpenFiles)
	check(c.BackoffMax >= c.BackoffMin, "maximum fetch back-off %s is below the minimum %s", c.BackoffMax, c.BackoffMin)
	for _, n := range []struct {
		name  string
		value int
	}{
		{"fetch min bytes", c.FetchMinBytes},
		{"fetch max bytes", c.FetchMaxBytes},
		{"fetch partition max bytes", c.FetchPartitionMaxBytes},
		{"sync parallelism", c.SyncParallel},
		{"cleaner threads", c.CleanerThreads},
		{"cleaner buffer", c.CleanerBufferBytes},
	} {
		check(n.value > 0, "%s is %d; it must be positive", n.name, n.value)
	}
	return errors.Join(append(errs, c.Tiering.Validate())...)
}
