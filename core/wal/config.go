package wal

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/wal/disk"
	"github.com/quorate/quorate/core/wal/ring"
)

// MaxAppendBytes is the largest payload that Participant.Append accepts.
const MaxAppendBytes = ring.MaxPayload

// CommitConfig is the settings of a Committer.
type CommitConfig struct {
	// Dir is the commit log's directory. On slow disks it may be on one of its own.
	Dir string
	// DataDir is where the logs are. It remembers which commit log it needs.
	DataDir string
	// SegmentBytes is the size of its largest files. Default 256 MiB.
	SegmentBytes int64
	// SizeBytes is what it grows to; when that is used up, appends wait until logs
	// were synced. It bounds what a start after a crash has to replay. Default 1 GiB.
	SizeBytes int64
	// SyncInterval and SyncIntervalBytes are how long and how many bytes logs of
	// SyncInterval wait for a round. Defaults 100 ms and 16 MiB.
	SyncInterval      time.Duration
	SyncIntervalBytes int64
	// QueueBytes bounds the copies that wait for the disk; appends beyond wait.
	// Default 64 MiB.
	QueueBytes int64
	// CheckpointInterval is the shortest time between two checkpoints, unless half of
	// SizeBytes is used. Default 5 s. Kafka: log.flush.offset.checkpoint.interval.ms.
	CheckpointInterval time.Duration
	// FlushInterval is how often logs of SyncOS are synced if they have grown. It bounds what
	// they lose, and what a start after a crash writes again. Default 15 s.
	FlushInterval time.Duration
	// SyncParallel is how many logs a checkpoint syncs at a time once half of SizeBytes
	// is used; before, it is two. Default 8.
	SyncParallel int
	// OpenFiles is how many partitions a start after a crash writes to at a time. Default 500.
	OpenFiles int
	// UnsafeTruncate ends the commit log at a damaged place instead of refusing it, and
	// redoes its frames without a log's checkpoint if that is damaged; for the rest of
	// logs there is WithUnsafeTruncate. What was acknowledged behind is then lost, unless other replicas have it.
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
		QueueBytes:         64 << 20,
		CheckpointInterval: 5 * time.Second,
		FlushInterval:      15 * time.Second,
		SyncParallel:       8,
		OpenFiles:          500,
	}
}

func (c CommitConfig) ring() ring.Config {
	return ring.Config{SegmentBytes: c.SegmentBytes, SizeBytes: c.SizeBytes}
}

// Validate returns every problem of the config at once.
func (c CommitConfig) Validate() error {
	errs := []error{c.ring().Validate()}
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(c.Dir != "", "directory of the commit log is empty")
	check(c.SyncInterval > 0, "sync interval must be above 0, not %v", c.SyncInterval)
	check(c.SyncIntervalBytes > 0, "sync interval must be at least one byte, not %d", c.SyncIntervalBytes)
	check(c.QueueBytes > 0, "queue of the commit log must have at least one byte, not %d", c.QueueBytes)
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
