package interbroker

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// released lists the request versions that brokers of the first release send each other, the only ones they are
// guaranteed to answer on the cluster listener.
var released = map[kmsg.Key]int16{
	kmsg.Fetch:                17,
	kmsg.Metadata:             12,
	kmsg.ApiVersions:          3,
	kmsg.OffsetForLeaderEpoch: 4,
	kmsg.DescribeQuorum:       2,
	kmsg.AlterPartition:       3,
	kmsg.Envelope:             0,
	kmsg.DescribeCluster:      2,
	kmsg.BrokerRegistration:   4,
	kmsg.BrokerHeartbeat:      1,
	kmsg.AllocateProducerIDs:  0,
	kmsg.AddRaftVoter:         1,
	kmsg.RemoveRaftVoter:      0,
}

// A cluster that is upgraded node by node has brokers of the first release in it.
func TestPinnedVersionsMatchTheFirstRelease(t *testing.T) {
	for key, version := range released {
		if pinned[key] != version {
			t.Errorf("%s is sent in version %d, and the first release accepts %d", key.Name(), pinned[key], version)
		}
	}
}
