package group

import (
	"time"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// timing is how long the members of a group may be silent, and how often they send heartbeats.
type timing struct{ session, heartbeat time.Duration }

// timing returns a group's own settings for its kind, "consumer" or "share", or else the broker's.
func (e *env) timing(id, k string, broker timing) timing {
	config := e.images.Current().GroupConfig(id, metadata.BrokerConfig{})
	for name, d := range map[string]*time.Duration{k + ".session.timeout.ms": &broker.session, k + ".heartbeat.interval.ms": &broker.heartbeat} {
		if _, source := config.Value(name); source == metadata.SourceGroup {
			*d = config.Millis(name)
		}
	}
	return broker
}

func (c *consumerGroup) timing() timing {
	return c.env.timing(c.id, "consumer", timing{c.cfg.ConsumerSessionTimeout, c.cfg.ConsumerHeartbeatInterval})
}

func (g *shareGroup) timing() timing {
	return g.env.timing(g.id, "share", timing{g.cfg.ShareSessionTimeout, g.cfg.ShareHeartbeatInterval})
}
