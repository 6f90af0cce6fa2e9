package coordinatortest

import (
	"time"

	"github.com/quorate/quorate/core/clock"
)

// SetClusterTime tells c that the cluster's time is offset from this machine's.
func SetClusterTime(c *clock.Cluster, offset time.Duration) {
	now := time.Now().Add(offset)
	c.Learn(clock.Span{Earliest: now, Latest: now})
}
