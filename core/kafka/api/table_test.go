package api

import (
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/replication/replica"
)

// registered has the APIs of a broker. Its handlers cannot be called.
var registered = New(DefaultConfig(), Components{Replicas: &replica.Manager{}}, slog.New(slog.DiscardHandler)).table

// Brokers of the first release send these to others that were upgraded before them.
func TestReleasedBrokersAreAnswered(t *testing.T) {
	sent := map[kmsg.Key]int16{
		kmsg.Fetch: 17, kmsg.Metadata: 12, kmsg.ApiVersions: 3, kmsg.OffsetForLeaderEpoch: 4, kmsg.DescribeQuorum: 2,
		kmsg.AlterPartition: 3, kmsg.Envelope: 0, kmsg.DescribeCluster: 2, kmsg.BrokerRegistration: 4, kmsg.BrokerHeartbeat: 1,
		kmsg.AllocateProducerIDs: 0, kmsg.AddRaftVoter: 1, kmsg.RemoveRaftVoter: 0,
	}
	for _, e := range registered.entries {
		version, ok := sent[e.key]
		if ok && (!e.on(Cluster) || version < e.minVersion || version > e.maxVersion) {
			t.Errorf("%s in version %d is not answered on the cluster listener", e.key.Name(), version)
		}
		delete(sent, e.key)
	}
	if len(sent) > 0 {
		t.Errorf("not served at all: %v", sent)
	}
}
