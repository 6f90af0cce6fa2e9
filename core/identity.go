package core

import (
	"context"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/core/node/identity"
)

// Identity describes the node to package identity.
func (c Config) Identity() identity.Config {
	out := identity.Config{
		Node: c.Member(), Server: c.Server, Advertise: c.ClusterAdvertise,
		FS: c.Replica.FS, DataDir: c.DataDir, Patience: 2 * c.Controller.SessionTimeout,
	}
	if c.ClusterBind != "" {
		out.Server.MaxRequestBytes = maxClusterRequestBytes
		out.Server.Listeners = []server.ListenerConfig{{Name: clusterListener, Kind: server.Cluster, Bind: c.ClusterBind, TLS: c.ClusterServerTLS}}
	}
	return out
}

// identified returns c with what the components tell other brokers about this node.
func (c Config) identified(keeper *identity.Keeper) Config {
	if keeper != nil {
		id := keeper.Identity()
		c.Controller.Directory, c.Controller.Founding, c.Controller.Chartered = id.Directory, id.Founding, id.Chartered
		c.Interbroker.ClientID = id.ClientID
	}
	return c
}

// keepIdentity returns why this node's data directory must not take part any longer, or nil when ctx ends.
func (b *Broker) keepIdentity(ctx context.Context) error {
	return b.consensus.Identity.Run(ctx, func() (p identity.Progress) {
		if g, member := b.generation(); member {
			p.Backend = g.Backend
		}
		p.Leadership, p.Elected = b.consensus.LeaderFor(consensus.Metadata)
		p.Image, p.Members, p.Stamp = b.images.Current(), b.roster.Members().Members, b.replicas.Stamp()
		return p
	})
}
