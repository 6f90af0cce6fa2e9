package controller

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/clustertime"
)

// Broker 1 is a day ahead. Brokers 1 and 2 vote, and only broker 3 has registered.
func TestTimeNeedsMostBrokersAndVoters(t *testing.T) {
	beat := func(id int32, sendsClock bool) kmsg.Request {
		req := &kmsg.BrokerHeartbeatRequest{BrokerID: id}
		if sendsClock {
			setTime(&req.UnknownTags, clockTag, time.Now())
		}
		return req
	}
	registration := func(id int32, cluster string, skew time.Duration) kmsg.Request {
		wall := func() time.Time { return time.Now().Add(skew) }
		r := &Registration{cfg: RegistrationConfig{Config: Config{BrokerID: id, ClusterID: cluster}, Clock: clustertime.New(wall)}}
		return r.registrationRequest()
	}
	for name, tt := range map[string]struct {
		second func() kmsg.Request
		known  bool
	}{
		"a broker":           {func() kmsg.Request { return beat(3, true) }, true},
		"a voter":            {func() kmsg.Request { return registration(2, "ours", 0) }, true},
		"the same again":     {func() kmsg.Request { return beat(1, true) }, false},
		"an earlier release": {func() kmsg.Request { return beat(3, false) }, false},
		"a stranger":         {func() kmsg.Request { return beat(4, true) }, false},
		"another cluster":    {func() kmsg.Request { return registration(2, "theirs", 0) }, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			voters := func() []consensus.Member { return []consensus.Member{{BrokerID: 1}, {BrokerID: 2}} }
			img := image(t, metadata.RegisterBrokerRecord{ID: 3, Epoch: 1})
			nodes := nodesOf(img, &Oversight{Voters: voters})
			clocks := clockPoll{Poll: clustertime.NewPoll(time.Second), clusterID: "ours"}
			clocks.note(registration(1, "ours", 24*time.Hour), nodes)
			clocks.note(tt.second(), nodes)
			answer := &kmsg.BrokerHeartbeatResponse{}
			clocks.tell(answer, nodes)
			r := &Registration{cfg: RegistrationConfig{Clock: clustertime.New(nil)}, log: slog.New(slog.DiscardHandler)}
			r.learnTime(&answer.UnknownTags)
			if got := r.cfg.Clock; got.Known() != tt.known || got.Reached().Equal(time.Now()) != tt.known {
				t.Errorf("%s: at %v, the cluster has reached %v", name, time.Now(), got.Reached())
			}
		})
	}
}
