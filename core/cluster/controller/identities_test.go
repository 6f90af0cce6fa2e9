package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func TestOnlyOneDirectoryClaimsAFoundersReplica(t *testing.T) {
	r := testRound(image(t, append(brokerRecords(2), metadata.FeatureLevelRecord{Level: metadata.DiskSafetyLevel}, fence(2))...))
	claim := func(broker int32, directory byte) protocol.ErrorCode {
		return code(r.brokers.registerBroker(FounderClaim("test", broker, metadata.UUID{directory})).resp.(*kmsg.BrokerRegistrationResponse).ErrorCode)
	}
	wantCode(t, "the first claim", claim(3, 7), protocol.None)
	wantCode(t, "its repetition", claim(3, 7), protocol.None)
	wantCode(t, "another directory", claim(3, 8), protocol.InvalidVoterKey)
	wantCode(t, "a broker that has run", claim(2, 9), protocol.InvalidVoterKey)
}

func TestIdentitiesWaitForTheirLevel(t *testing.T) {
	for _, level := range []int16{metadata.DiskSafetyLevel - 1, metadata.DiskSafetyLevel} {
		r := testRound(image(t, append(brokerRecords(1), metadata.FeatureLevelRecord{Level: level})...), func(c *Config) { c.Founding = "f-1" })
		b, _ := r.delta.Broker(1)
		req := kmsg.NewPtrBrokerHeartbeatRequest()
		req.BrokerID, req.BrokerEpoch = 1, b.Epoch
		setDirectory(&req.UnknownTags, metadata.UUID{7})
		wantCode(t, "the heartbeat", code(r.brokers.heartbeat(req).ErrorCode), protocol.None)
		r.reconcile()
		b, _ = r.delta.Broker(1)
		if want := level == metadata.DiskSafetyLevel; b.SameDirectory(metadata.UUID{7}) != want || (r.delta.Founding() == "f-1") != want {
			t.Errorf("level %d has directory %s and founding %q", level, b.Directory, r.delta.Founding())
		}
	}
}
