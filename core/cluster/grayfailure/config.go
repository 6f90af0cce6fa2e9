package grayfailure

import (
	"fmt"
	"time"
)

// Config holds the settings of a Monitor. All its other times derive from these two.
type Config struct {
	BrokerID int32
	// SessionTimeout is how long a link may complete no exchange (broker.session.timeout.ms). Default 1.5 s.
	SessionTimeout time.Duration
	// StallTimeout is how long a job may be behind (broker.stall.timeout.ms). Default 5 s.
	StallTimeout time.Duration
}

// DefaultConfig returns the defaults.
func DefaultConfig() Config {
	return Config{SessionTimeout: 1500 * time.Millisecond, StallTimeout: 5 * time.Second}
}

// Validate reports an invalid setting.
func (c Config) Validate() error {
	if c.SessionTimeout <= 0 || c.StallTimeout <= 0 {
		return fmt.Errorf("the session timeout %v and the stall timeout %v must be positive", c.SessionTimeout, c.StallTimeout)
	}
	return nil
}

// Patience is how long a request may be overdue on a broker that is lost or has been replaced.
func (c Config) Patience() time.Duration { return c.SessionTimeout + c.interval() }

// tick is the time between two samples of the jobs, and between two verdicts.
func (c Config) tick() time.Duration { return c.SessionTimeout / 6 }

// interval is the pause between two exchanges on a good link.
func (c Config) interval() time.Duration { return c.SessionTimeout / 3 }

// late is the delay beyond a link's best time that suggests a lost packet. By default it is just below TCP's shortest
// retransmission timeout of 200 ms.
func (c Config) late() time.Duration { return c.SessionTimeout / 8 }

// settle is how long a broker must have been up before it is judged. Until then, reports may describe its absence.
func (c Config) settle() time.Duration { return 2 * c.SessionTimeout }

// slow is the age from which a step counts towards a stall.
func (c Config) slow() time.Duration { return c.StallTimeout / 5 }

// memory is how long a slow step shows that its broker would do no better than another.
func (c Config) memory() time.Duration { return 3 * c.StallTimeout }

// hung is the age from which a step is no longer expected to end. One step may take several slow syncs.
func (c Config) hung() time.Duration { return 3 * c.StallTimeout }

// distancePeriod is long enough for some exchange to pass a lossy link without a loss.
func (c Config) distancePeriod() time.Duration { return 20 * c.SessionTimeout }
