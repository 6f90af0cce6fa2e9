package coordinatortest

import (
	"time"

	"github.com/quorate/quorate/core/clustertime"
)

// SetClusterTime tells c that the cluster's time is offset from this machine's.
func SetClusterTime(c *clustertime.Cluster, offset time.Duration) {
	now := time.Now().Add(offset)
	c.Learn(clustertime.Span{Earliest: now, Latest: now})
}
