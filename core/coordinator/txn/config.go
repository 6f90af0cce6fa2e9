package txn

import (
	"errors"
	"fmt"
	"time"

	"github.com/quorate/quorate/core/coordinator"
)

// Config holds the transaction coordinator's settings. Kafka's names are in brackets.
type Config struct {
	BrokerID int32
	// MaxTimeout is the longest transaction that a producer may ask for
	// [transaction.max.timeout.ms]. Default 15 min.
	MaxTimeout time.Duration
	// IDExpiration is how long an idle transactional id is kept
	// [transactional.id.expiration.ms]. Default 7 days.
	IDExpiration func() time.Duration
	// IDExpirationInterval is the time between two checks for expired ids. Default 1 h.
	IDExpirationInterval time.Duration
	// MaxIDs is how many transactional ids a partition of __transaction_state may hold; producers
	// with further ids are answered COORDINATOR_NOT_AVAILABLE. Default 100000.
	MaxIDs int
	// RetryBackoff is the pause before rejected markers are resent. Default 100 ms.
	RetryBackoff time.Duration
	// EndWait is how long a request waits for the producer's previous transaction to end before
	// it is answered CONCURRENT_TRANSACTIONS. Default 500 ms.
	EndWait time.Duration
	// RequestTimeout bounds a request to another broker. Default 10 s.
	RequestTimeout time.Duration
	// SweepInterval is the time between two searches for forgotten transactions. One is aborted within two intervals
	// [transaction.forgotten.check.interval.ms]. Default 4 s, because Kafka Streams expects a timeout after 10 s.
	SweepInterval time.Duration
	// Shard configures the underlying coordinator runtime.
	Shard coordinator.Config
}

// DefaultConfig returns the defaults. BrokerID has none.
func DefaultConfig() Config {
	return Config{
		MaxTimeout:           15 * time.Minute,
		IDExpiration:         func() time.Duration { return 7 * 24 * time.Hour },
		IDExpirationInterval: time.Hour,
		MaxIDs:               100_000,
		RetryBackoff:         100 * time.Millisecond,
		EndWait:              500 * time.Millisecond,
		RequestTimeout:       10 * time.Second,
		SweepInterval:        4 * time.Second,
		Shard:                coordinator.DefaultConfig(),
	}
}

// Validate reports all problems with the config.
func (c Config) Validate() error {
	var errs []error
	for _, n := range []struct {
		name  string
		value int64
	}{
		{"maximum transaction timeout", int64(c.MaxTimeout)},
		{"transactional id expiration interval", int64(c.IDExpirationInterval)},
		{"maximum number of transactional ids", int64(c.MaxIDs)},
		{"marker retry back-off", int64(c.RetryBackoff)},
		{"transaction completion wait", int64(c.EndWait)},
		{"request timeout", int64(c.RequestTimeout)},
		{"interval between sweeps", int64(c.SweepInterval)},
	} {
		if n.value <= 0 {
			errs = append(errs, fmt.Errorf("%s %d: must be above 0", n.name, n.value))
		}
	}
	return errors.Join(append(errs, c.Shard.Validate())...)
}
