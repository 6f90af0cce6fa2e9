package core

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/locator"
)

// buildLocator lets the members of the metadata log find each other at new addresses.
func (b *Broker) buildLocator() {
	if b.consensus.Chain == nil || b.cfg.ClusterBind == "" {
		return
	}
	b.locator = locator.New(locator.Config{
		Cluster: func() string {
			g, _ := b.generation()
			return consensus.ClusterIncarnation(b.cfg.ClusterID, g.Incarnation)
		},
		BrokerID: b.cfg.BrokerID, ReplicaID: b.consensus.ReplicaID, Listener: b.cfg.ClusterAdvertise,
		Seeds: slices.Sorted(maps.Keys(b.cfg.Peers)), Log: b.consensus.Chain, Peers: b.pool,
	}, b.calls, b.log)
}
