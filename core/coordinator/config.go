package coordinator

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/clustertime"
)

// Config holds the settings of every shard of a topic.
type Config struct {
	// MailboxLength is how many events may wait for a shard. An event that finds the
	// mailbox full is answered COORDINATOR_NOT_AVAILABLE, which clients retry.
	// Default 1024.
	MailboxLength int
	// MaxDeferred is how many turns may wait for their batch to be committed; beyond that,
	// the shard accepts no events until the partition has caught up. Default 8192.
	MaxDeferred int
	// MaxBatchBytes is the size at which a batch is closed. A single turn that writes more is
	// still sent, and the partition applies its own limit (100 MiB). Default 512 KiB.
	MaxBatchBytes int
	// WriteTimeout is how long an answer waits for its records to be committed
	// [offsets.commit.timeout.ms]; after that the client is told to retry. Default 5 s.
	WriteTimeout time.Duration
	// LoadBytes is how much of the log is read at a time while loading. Default 1 MiB.
	LoadBytes int
	// LoadBackoff is the pause before a failed load is retried. Default 1 s.
	LoadBackoff time.Duration
	// Clock tells the cluster's time. Nil means the machine's clock.
	Clock *clustertime.Cluster
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{
		MailboxLength: 1024,
		MaxDeferred:   8192,
		MaxBatchBytes: 512 << 10,
		WriteTimeout:  5 * time.Second,
		LoadBytes:     1 << 20,
		LoadBackoff:   time.Second,
	}
}

// Validate reports all problems with the config.
func (c Config) Validate() error {
	var errs []error
	for _, n := range []struct {
		name  string
		value int64
	}{
		{"mailbox length", int64(c.MailboxLength)},
		{"maximum number of deferred turns", int64(c.MaxDeferred)},
		{"maximum batch bytes", int64(c.MaxBatchBytes)},
		{"write timeout", int64(c.WriteTimeout)},
		{"load bytes", int64(c.LoadBytes)},
		{"load back-off", int64(c.LoadBackoff)},
	} {
		if n.value <= 0 {
			errs = append(errs, fmt.Errorf("coordinator %s %d: must be above 0", n.name, n.value))
		}
	}
	return errors.Join(errs...)
}
