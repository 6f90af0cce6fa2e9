package broker

import (
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/ops/impersonation"
	"github.com/quorate/quorate/core/ops/timeseries"
	"github.com/quorate/quorate/core/replication/replica"
)

// Image returns the broker's present metadata.
func (b *Broker) Image() *metadata.Image { return b.images.Current() }

// Replicas returns the broker's partitions.
func (b *Broker) Replicas() *replica.Manager { return b.replicas }

// Delegates returns the source of Kafka clients that act for a person whom the caller has authenticated.
func (b *Broker) Delegates() *impersonation.Dialer { return b.delegates }

// History returns the rates and the lag of the whole cluster.
func (b *Broker) History() *timeseries.History { return b.history }
