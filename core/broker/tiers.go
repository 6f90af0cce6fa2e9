package broker

import (
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/replication/replica/tiering"
)

// buildTiers lets the replicas reach the object store, the controller and each other.
func (b *Broker) buildTiers() {
	b.replicas.UseTiering(b.cfg.Bucket, controller.TierChanger{Client: b.decisions, Caller: b.pool})
	interbroker.HandleBulk(b.calls, tiering.ProducersCall, b.replicas.Tiering().Producers)
	interbroker.Handle(b.calls, controller.TierCall, b.controller.ChangeTiers)
}
