package wal

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/core/storage/wal/ring"
)

// MaxAppendBytes is the largest payload that Participant.Append accepts.
const MaxAppendBytes = ring.MaxPayload

// CommitConfig configures a Committer.
type CommitConfig struct {
	// Dir is the commit log's directory. It may be on a separate disk.
	Dir string
	// DataDir holds the partition logs and a reference to their commit log.
	DataDir string
	// SegmentBytes is the maximum size of a ring file. Default 256 MiB.
	SegmentBytes int64
	// SizeBytes is the size at which appends wait for a checkpoint. It bounds the replay after a
	// crash. Default 1 GiB.
	SizeBytes int64
	// SyncInterval and SyncIntervalBytes limit how long lazy appends wait for a round, and how many
	// bytes may accumulate. Defaults 100 ms and 16 MiB.
	SyncInterval      time.Duration
	SyncIntervalBytes int64
	// QueueBytes limits the bytes waiting for the disk; further appends block. Default 32 MiB.
	QueueBytes int64
	// PartBytes is the unit in which a backlog of lazy appends is committed. Default 1 MiB.
	PartBytes int64
	// InPlaceBytes is how much a log must have waiting for its segment to be synced, rather than the bytes
	// copied to the commit log. It has no effect if the commit log has a device of its own, which is then presumably
	// the faster one. Default 128 KiB.
	InPlaceBytes int64
	// CheckpointInterval is the shortest time between two checkpoints, unless half of
	// SizeBytes is used. Default 5 s. Kafka: log.flush.offset.checkpoint.interval.ms.
	CheckpointInterval time.Duration
	// FlushInterval is how often logs that bypass the commit log are synced. It bounds what they can
	// lose and what recovery rewrites. Default 15 s.
	FlushInterval time.Duration
	// SyncParallel is how many logs a checkpoint syncs at a time once half of SizeBytes
	// is used. Below that, it syncs two at a time. Default 8.
	SyncParallel int
	// OpenFiles is how many partitions a replay writes to at a time. Default 500.
	OpenFiles int
	// UnsafeTruncate truncates a damaged commit log instead of failing.
	// Acknowledged records after the damage are lost unless other
	// replicas have them. See also log.WithUnsafeTruncate.
	UnsafeTruncate bool
}

// DefaultCommitConfig returns the defaults; Dir and DataDir have none.
func DefaultCommitConfig() CommitConfig {
	r := ring.DefaultConfig()
	return CommitConfig{
		SegmentBytes:       r.SegmentBytes,
		SizeBytes:          r.SizeBytes,
		SyncInterval:       100 * time.Millisecond,
		SyncIntervalBytes:  16 << 20,
		QueueBytes:         32 << 20,
		PartBytes:          1 << 20,
		InPlaceBytes:       128 << 10,
		CheckpointInterval: 5 * time.Second,
		FlushInterval:      15 * time.Second,
		SyncParallel:       8,
		OpenFiles:          500,
	}
}

// ReferenceFile returns the file in DataDir that names the commit log. It changes only at a start and a stop.
func (c CommitConfig) ReferenceFile() string { return filepath.Join(c.DataDir, referenceFile) }

func (c CommitConfig) ring() ring.Config {
	return ring.Config{SegmentBytes: c.SegmentBytes, SizeBytes: c.SizeBytes}
}

// Validate reports all problems with the config.
func (c CommitConfig) Validate() error {
	errs := []error{c.ring().Validate()}
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(c.Dir != "", "the commit log directory is not set")
	check(c.SyncInterval > 0, "sync interval must be above 0, not %v", c.SyncInterval)
	check(c.SyncIntervalBytes > 0, "sync interval must be at least one byte, not %d", c.SyncIntervalBytes)
	check(c.QueueBytes > 0, "the commit log queue must hold at least one byte, not %d", c.QueueBytes)
	check(c.PartBytes > 0, "a part of the commit log queue must hold at least one byte, not %d", c.PartBytes)
	check(c.InPlaceBytes > 0, "an append that is synced in place must have at least one byte, not %d", c.InPlaceBytes)
	check(c.CheckpointInterval > 0, "checkpoint interval must be above 0, not %v", c.CheckpointInterval)
	check(c.FlushInterval > 0, "flush interval must be above 0, not %v", c.FlushInterval)
	check(c.SyncParallel > 0, "at least one log must be synced at a time, not %d", c.SyncParallel)
	check(c.OpenFiles > 0, "at least one file must be open at a time, not %d", c.OpenFiles)
	return errors.Join(errs...)
}

// CommitOption changes how OpenCommitter works.
type CommitOption func(*commitOptions)

type commitOptions struct {
	fsys    disk.FS
	metrics *commitMetrics
	manual  bool
}

// WithCommitFS replaces the operating system's file system, for tests.
func WithCommitFS(fsys disk.FS) CommitOption { return func(o *commitOptions) { o.fsys = fsys } }

// WithManualSteps starts no goroutines. The caller runs Commit, Prepare, Checkpoint and FlushLogs
// itself, which makes crash tests repeatable. Hooks.OnDurable is never called.
func WithManualSteps() CommitOption { return func(o *commitOptions) { o.manual = true } }
