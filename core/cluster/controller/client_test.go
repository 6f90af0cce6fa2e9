package controller

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/protocol"
)

func (n *node) allocation() kmsg.Request {
	return &kmsg.AllocateProducerIDsRequest{BrokerID: n.id, BrokerEpoch: n.registration.Epoch()}
}

func TestResponseWaitsUntilTheChangeIsVisibleLocally(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		n := c.node[2]
		for _, req := range []kmsg.Request{createRequest("a"), n.allocation()} {
			before := n.images.Current().Index
			n.fake.SetPaused(true)
			time.AfterFunc(100*time.Millisecond, func() { n.fake.SetPaused(false) })
			if _, err := n.client.Do(t.Context(), req); err != nil || n.images.Current().Index == before {
				t.Fatalf("%T returned before the change arrived: %v", req, err)
			}
		}
	})
}

func TestOtherBrokersAnswerNotController(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		_, _, err := c.node[1].client.direct(t.Context(), 2, c.node[1].allocation())
		wantCode(t, "a broker's request", protocol.CodeOf(err), protocol.NotController)
		_, _, err = c.node[1].client.forward(t.Context(), 2, createRequest("a"))
		wantCode(t, "a client's request", protocol.CodeOf(err), protocol.NotController)
	})
}

// A joining node exits after INVALID_REQUEST, with which the new leader would refuse the Envelope.
func TestDeposedLeaderLetsAJoiningNodeRetry(t *testing.T) {
	inCluster(t, 2, func(t *testing.T, c *cluster) {
		_, err := c.node[2].client.Do(t.Context(), AnyReplicaFrom(3, 3))
		wantCode(t, "a request for a replica id", protocol.CodeOf(err), protocol.NotLeaderOrFollower)
	})
}

func TestOnlyIdempotentRequestsAreRepeatedAfterATimeout(t *testing.T) {
	for req, want := range map[kmsg.Request]bool{
		kmsg.NewPtrBrokerHeartbeatRequest(): true,
		kmsg.NewPtrAlterPartitionRequest():  false,
		createRequest("a"):                  false,
	} {
		if got := canRetry(req, protocol.Errorf(protocol.RequestTimedOut, "no answer")); got != want {
			t.Errorf("%T: repeated %v, want %v", req, got, want)
		}
	}
}
