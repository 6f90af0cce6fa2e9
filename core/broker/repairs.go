package broker

import (
	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/replication/replica/repair"
)

// buildRepairs lets damaged replicas reach the other replicas and the controller.
func (b *Broker) buildRepairs() {
	repairs := b.replicas.Repairs()
	repairs.Connect(controller.Resigner{Client: b.decisions, Caller: b.pool})
	interbroker.HandleBulk(b.calls, repair.PieceCall, repairs.Repairer.Serve)
	interbroker.Handle(b.calls, repair.VouchCall, repairs.Repairer.Vouch)
	interbroker.Handle(b.calls, controller.ResignCall, b.controller.Resign)
}
