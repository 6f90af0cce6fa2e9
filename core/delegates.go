package core

import (
	"context"
	"net"

	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/core/ops/delegate"
)

// buildDelegates lets the node act for the people who use its console.
func (b *Broker) buildDelegates() {
	b.delegates = delegate.New(delegate.Config{
		BrokerID: b.cfg.BrokerID, Image: b.images.Current, Peers: b.pool, Calls: b.calls,
		Adopt: func(ctx context.Context, socket net.Conn, p server.Person) error {
			return b.clients.Adopt(ctx, socket, p)
		},
	})
}
