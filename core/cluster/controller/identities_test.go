package controller

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func TestOnlyOneDirectoryClaimsAFoundersReplica(t *testing.T) {
	r := testRound(image(t, append(brokerRecords(2), fence(2))...))
	claim := func(broker int32, directory byte) protocol.ErrorCode {
		return code(r.brokers.registerBroker(FounderClaim("test", broker, metadata.UUID{directory})).resp.(*kmsg.BrokerRegistrationResponse).ErrorCode)
	}
	wantCode(t, "the first claim", claim(3, 7), protocol.None)
	wantCode(t, "its repetition", claim(3, 7), protocol.None)
	wantCode(t, "another directory", claim(3, 8), protocol.InvalidVoterKey)
	wantCode(t, "a broker that has run", claim(2, 9), protocol.InvalidVoterKey)
}
