package loglet

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/cluster/logchecksum"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// maxEntryBytes is the proposal size that every backend accepts (rule P7).
const maxEntryBytes = 1 << 20

// minEntryBytes leaves room for data after the headers.
const minEntryBytes = 128

// Config configures a Set.
type Config struct {
	BrokerID int32
	// ReplicaID identifies this broker's disk. A broker that has lost its disk is not a member of its old loglets.
	ReplicaID uint64
	// Findings says which loglets are stopped, and receives the mismatches that members find. Tests may leave it nil.
	Findings *logchecksum.Registry
	// LeftBehind, if set, reports whether a broker is still registered at an address from before this node moved.
	LeftBehind func(img *metadata.Image, broker int32) bool

	// A leader proposes a checkpoint after CheckpointBytes, or CheckpointInterval after anything else was written.
	// Defaults 32 MiB and 5 s.
	CheckpointBytes    int64
	CheckpointInterval time.Duration
	// A loglet ends when a member has been silent or has held back a checkpoint for MaxLagTime, or when the
	// backend has to keep MaxLagBytes for it. Defaults 30 s and 1 GiB.
	MaxLagTime  time.Duration
	MaxLagBytes int64
	// ReportInterval is the time between a member's reports to its leader. Default 500 ms.
	ReportInterval time.Duration
	// ProveAfter is how long a term may go without a proposal before the leader makes an empty one, which shows operators
	// whether the loglet commits. 0 disables that.
	ProveAfter time.Duration

	// EntryBytes limits the size of a proposal. Default 1 MiB.
	EntryBytes int
	// WindowBytes is how much a leader may have appended and not committed before producers wait. Default 8 MiB.
	WindowBytes int
}

// DefaultConfig returns the defaults. BrokerID and ReplicaID have none.
func DefaultConfig() Config {
	return Config{
		CheckpointBytes:    32 << 20,
		CheckpointInterval: 5 * time.Second,
		MaxLagTime:         30 * time.Second,
		MaxLagBytes:        1 << 30,
		ReportInterval:     500 * time.Millisecond,
		EntryBytes:         maxEntryBytes,
		WindowBytes:        8 << 20,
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
	check(c.CheckpointBytes > 0 && c.CheckpointInterval > 0, "a loglet's checkpoint size (%d) and interval (%s) must be positive", c.CheckpointBytes, c.CheckpointInterval)
	check(c.MaxLagBytes/2 >= c.CheckpointBytes, "a loglet's maximum lag of %d bytes must be at least twice its checkpoint size, %d", c.MaxLagBytes, c.CheckpointBytes)
	check(c.ReportInterval > 0 && c.MaxLagTime >= c.silentAfter(), "a loglet's maximum lag of %s must be at least %s", c.MaxLagTime, c.silentAfter())
	check(c.EntryBytes >= minEntryBytes && c.EntryBytes <= maxEntryBytes, "a loglet's entry size is %d; it must be between %d and %d", c.EntryBytes, minEntryBytes, maxEntryBytes)
	check(c.WindowBytes >= c.EntryBytes, "a loglet's window of %d bytes must hold an entry of %d", c.WindowBytes, c.EntryBytes)
	return errors.Join(errs...)
}

// silentAfter is how long after its last report a member no longer counts as in sync.
func (c Config) silentAfter() time.Duration { return 4 * c.ReportInterval }

// behindAfter is how far a member may be behind and count as in sync.
func (c Config) behindAfter() time.Duration { return min(20*c.ReportInterval, c.MaxLagTime) }

// stalledAfter is how long a leader may fail to commit, without a known cause, before it steps down.
func (c Config) stalledAfter() time.Duration { return min(10*c.ReportInterval, c.MaxLagTime) }
