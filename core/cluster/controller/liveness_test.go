package controller

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/grayfailure"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func TestSilentBrokersAreProbedAtIntervals(t *testing.T) {
	live, heard := newLiveness(testConfig(1), epoch0), epoch0.Add(time.Second)
	live.hear(2, heard)
	interval := live.cfg.ProbeAfter
	for _, step := range []struct {
		silence time.Duration
		want    bool
	}{{interval - 1, false}, {interval, true}, {2*interval - 1, false}, {2 * interval, true}} {
		if got := live.beginProbe(2, heard.Add(step.silence)); got != step.want {
			t.Errorf("after %v: probed %v, want %v", step.silence, got, step.want)
		}
		live.endProbe(2, interbroker.Alive)
	}
}

func TestBrokerThatHungUpIsProbedUntilItIsHeard(t *testing.T) {
	live, now := newLiveness(testConfig(1), epoch0), epoch0.Add(time.Second)
	var c Controller
	c.Suspect(2) // an inactive controller ignores it
	c.active.Store(&term{live: live})
	live.hear(2, now)
	c.Suspect(2)
	for n := range 2 { // a dying process may close its listener last
		if !live.beginProbe(2, now) {
			t.Fatalf("probe %d is not due after the hang-up", n+1)
		}
		live.endProbe(2, interbroker.Alive)
	}
	if live.expired(2, now) {
		t.Error("a hang-up alone made the broker expire")
	}
	live.hear(2, now)
	if live.beginProbe(2, now) {
		t.Error("the broker is still probed after a heartbeat")
	}
}

func TestSlowDiskGetsTimeToFindANewController(t *testing.T) {
	cfg := testConfig(1)
	cfg.Oversight = &Oversight{Verdict: func() *grayfailure.Verdict {
		return &grayfailure.Verdict{SlowDisk: map[int32]bool{2: true, 3: true, 4: true}}
	}}
	live := newLiveness(cfg, epoch0)
	live.hear(3, epoch0.Add(1))
	live.beginProbe(4, epoch0)
	live.endProbe(4, interbroker.Refused)
	for _, c := range []struct {
		name     string
		broker   int32
		sessions int
		want     bool
	}{
		{"still looking", 2, 9, false},
		{"looking for too long", 2, 10, true},
		{"silent since it found the controller", 3, 2, true},
		{"gone", 4, 0, true},
		{"a fast disk", 5, 1, true},
	} {
		if got := live.expired(c.broker, epoch0.Add(time.Duration(c.sessions)*cfg.SessionTimeout)); got != c.want {
			t.Errorf("%s: expired is %v", c.name, got)
		}
	}
}

func TestHeartbeatWithAStaleEpochIsRejected(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.node[1]
		got, _ := verdict(n.client.HandleDirect(t.Context(), &kmsg.BrokerHeartbeatRequest{BrokerID: 1, BrokerEpoch: n.registration.Epoch() - 1}))
		wantCode(t, "heartbeat", got, protocol.StaleBrokerEpoch)
	})
}

func TestBrokerStaysFencedUntilItHasAppliedItsRegistration(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		n := c.node[1]
		_, index := verdict(n.client.HandleDirect(t.Context(), &kmsg.BrokerRegistrationRequest{
			BrokerID: 2, ClusterID: "test", IncarnationID: metadata.UUID{2}, Features: features(),
		}))
		for _, applied := range []uint64{index - 1, index} {
			n.client.HandleDirect(t.Context(), &kmsg.BrokerHeartbeatRequest{BrokerID: 2, BrokerEpoch: 2, CurrentMetadataOffset: int64(applied)})
			if b, _ := n.images.Current().Broker(2); b.Fenced != (applied < index) {
				t.Errorf("registered at %d and applied %d: fenced is %v", index, applied, b.Fenced)
			}
		}
	})
}
