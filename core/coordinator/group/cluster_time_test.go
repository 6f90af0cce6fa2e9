package group

import (
	"testing"
	"time"

	"github.com/quorate/quorate/core/clustertime"
	"github.com/quorate/quorate/core/coordinator/coordinatortest"
	"github.com/quorate/quorate/protocol"
)

const month = 30 * 24 * time.Hour

func TestOffsetsAgeByTheClustersTime(t *testing.T) {
	for _, offset := range []time.Duration{-month, month} {
		for _, isMember := range []bool{false, true} {
			cluster := clustertime.New(nil)
			scenario(t, func(c *Config) { c.Shard.Clock = cluster }, func(t *testing.T, b *broker) {
				coordinatortest.SetClusterTime(cluster, offset)
				c := b.consumer()
				req := c.commitRequest("orders", 0, 5)
				req.Generation = -1
				want(t, "commit", b.sendCommit(req), protocol.None)
				retention := DefaultConfig().OffsetsRetention()
				if isMember { // the retention then counts from the end of its session
					time.Sleep(retention / 2)
					join(t, c)
				}
				b.failover()
				time.Sleep(retention - time.Hour)
				b.wantGroups(1)
				time.Sleep(2 * time.Hour)
				b.wantGroups(0)
			})
		}
	}
}

func TestNoOffsetExpiresBeforeTheTimeIsKnown(t *testing.T) {
	cluster := clustertime.New(nil)
	scenario(t, func(c *Config) { c.Shard.Clock = cluster }, func(t *testing.T, b *broker) {
		req := b.consumer().commitRequest("orders", 0, 5)
		req.Generation = -1
		want(t, "commit", b.sendCommit(req), protocol.None)
		time.Sleep(month)
		b.wantGroups(1)
		coordinatortest.SetClusterTime(cluster, 0)
		time.Sleep(time.Hour)
		b.wantGroups(0)
	})
}
