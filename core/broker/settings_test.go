package broker

import (
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/kafka/server"
)

func TestConnectionLimitsChangeAtRunTime(t *testing.T) {
	b := &Broker{cfg: DefaultConfig()}
	b.cfg.connectionCap = 5000
	for _, broker := range []string{"1", ""} { // one broker, all brokers
		delta := metadata.NewDelta(metadata.Empty())
		for name, value := range map[string]string{
			"max.connections":                     "2000",
			"max.connections.per.ip":              "200",
			"max.connection.creation.rate":        "20",
			"max.connection.creation.rate.per.ip": "2",
		} {
			record := metadata.ConfigRecord{Resource: metadata.ResourceOf(metadata.BrokerResource, broker), Name: name, Value: &value}
			if err := delta.Replay(record); err != nil {
				t.Fatal(err)
			}
		}
		want := server.Limits{MaxConnections: 2000, MaxConnectionsPerIP: 200, MaxConnectionRate: 20, MaxConnectionRatePerIP: 2}
		if got := b.connectionLimits(delta.Image(1, 1, consensus.Gate{}).BrokerConfig(1, nil)); got != want {
			t.Errorf("set on broker %q: got %+v, want %+v", broker, got, want)
		}
	}
}
