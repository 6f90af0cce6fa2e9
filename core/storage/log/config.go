package log

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/quorate/quorate/core/storage/log/logfile"
	"github.com/quorate/quorate/core/storage/log/producer"
	"github.com/quorate/quorate/core/storage/wal"
)

// SyncMode says when an append may be acknowledged.
type SyncMode uint8

// The modes, strictest first.
const (
	// SyncAlways acknowledges an append once it is on stable storage.
	SyncAlways SyncMode = iota
	// SyncInterval acknowledges immediately; the commit log makes the append durable soon after.
	SyncInterval
	// SyncOS acknowledges immediately and bypasses the commit log. The append becomes durable at the
	// next Sync, or within wal.CommitConfig.FlushInterval.
	SyncOS
	// SyncElsewhere is for a caller that keeps a durable copy of its own until it has called Sync. Before that, a
	// leader's append survives the death of this process, but a follower's may not.
	SyncElsewhere
)

// Config configures a log. It may differ between topics.
type Config struct {
	// SegmentBytes is the size at which the log rolls a new segment. A larger batch gets a segment of
	// its own. Default 1 GiB. Kafka: segment.bytes.
	SegmentBytes int64
	// SegmentAge rolls a new segment when a batch is this much newer than the segment's first batch, so
	// that retention can delete the old segment. A segment whose first batch has no timestamp ages by the
	// clock. Default 7 days; 0 and the maximum Duration mean no limit. Kafka: segment.ms.
	SegmentAge time.Duration
	// SegmentJitter shortens SegmentAge by up to this much, differently for each segment, so that logs
	// created together do not roll together. Default 0. Kafka: segment.jitter.ms.
	SegmentJitter time.Duration
	// SegmentIndexBytes is the size of the offset index at which the log rolls a new segment. Default
	// 10 MiB. Kafka: segment.index.bytes.
	SegmentIndexBytes int
	// IndexIntervalBytes is how many bytes of batches lie between two entries of the
	// offset index. Default 4096. Kafka: index.interval.bytes.
	IndexIntervalBytes int
	// MaxBatchBytes is the size, including the header, above which recovery treats a batch as damage.
	// The default of 100 MiB is deliberately far above max.message.bytes, which may be lowered while
	// old batches remain.
	MaxBatchBytes int
	// ProducerExpiry is how long an idle producer's state is kept. Default 24 hours. Kafka:
	// producer.id.expiration.ms.
	ProducerExpiry time.Duration
	// MaxProducers limits the number of producers tracked; those idle the longest are evicted. Default
	// 100000, about 40 MB.
	MaxProducers int
	// Sync is when an append may be acknowledged. Default SyncAlways. Changing it to a
	// stricter mode syncs the log.
	Sync SyncMode
	// LogAppendTime makes the leader stamp every batch with the broker's time. Default false. Kafka:
	// message.timestamp.type.
	LogAppendTime bool
	// Compacted keeps the segments small enough for Clean to rewrite one on a full disk. Default false. Kafka: cleanup.policy.
	Compacted bool
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() Config {
	return Config{
		SegmentBytes:       1 << 30,
		SegmentAge:         7 * 24 * time.Hour,
		SegmentIndexBytes:  10 << 20,
		IndexIntervalBytes: 4096,
		MaxBatchBytes:      logfile.DefaultMaxBatch,
		ProducerExpiry:     24 * time.Hour,
		MaxProducers:       100_000,
	}
}

// Validate reports all problems with the config.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(c.SegmentBytes > 0 && c.SegmentBytes <= math.MaxInt32, "segment bytes must be between 1 and %d, not %d", math.MaxInt32, c.SegmentBytes)
	check(c.SegmentAge >= 0, "segment age must not be negative, got %v", c.SegmentAge)
	check(c.SegmentJitter >= 0, "segment jitter must not be negative, got %v", c.SegmentJitter)
	check(c.SegmentIndexBytes > 0, "segment index bytes must be at least 1, not %d", c.SegmentIndexBytes)
	check(c.IndexIntervalBytes > 0, "index interval must be at least one byte, not %d", c.IndexIntervalBytes)
	check(c.MaxBatchBytes > 0, "max batch bytes must be at least 1, not %d", c.MaxBatchBytes)
	check(c.MaxBatchBytes <= wal.MaxAppendBytes, "max batch bytes must be at most %d, not %d", wal.MaxAppendBytes, c.MaxBatchBytes)
	check(c.Sync <= SyncElsewhere, "sync mode %d is unknown", c.Sync)
	check(c.ProducerExpiry > 0, "producer expiry must be above 0, not %v", c.ProducerExpiry)
	check(c.MaxProducers > 0, "max producers must be at least 1, not %d", c.MaxProducers)
	return errors.Join(errs...)
}

func (c Config) producerLimits() producer.Limits {
	return producer.Limits{Max: c.MaxProducers, Expiry: c.ProducerExpiry}
}
