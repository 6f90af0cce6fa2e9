package broker

import (
	"context"

	"github.com/quorate/quorate/core/cluster/controller"
	"github.com/quorate/quorate/core/cluster/interbroker"
	"github.com/quorate/quorate/core/replication/mirror"
	"github.com/quorate/quorate/core/replication/mirror/copier"
)

// buildMirrors connects mirrors to this broker's replicas, the controller and the group coordinators.
func (b *Broker) buildMirrors() {
	logs := func(id copier.ID) (copier.Log, error) {
		p, err := b.replicas.Partition(id.Topic, id.Partition)
		if err != nil {
			return nil, err
		}
		return p, nil
	}
	coordinator := func(ctx context.Context, group string) int32 {
		b.apis.EnsureOffsetsTopic(ctx)
		broker, _ := b.coordinatorOf(group)
		return broker
	}
	b.mirrors = mirror.New(mirror.Config{
		BrokerID: b.cfg.BrokerID, Sources: b.cfg.Sources, Images: b.images, Logs: logs, Clock: b.cfg.clock,
		Controller: controller.Reporter{Client: b.decisions, Peers: b.pool},
		Static:     b.cfg.Static, Peers: b.pool, Ready: b.replicas.Ready(), ControllerID: b.roster.Leader,
		ActiveTerm:  b.controller.ActiveTerm,
		Coordinator: coordinator, CopyOffsets: b.groups.CopyOffsets,
	}, b.calls, b.log, b.registry)
	interbroker.Handle(b.calls, controller.MirrorCall, b.controller.ChangeMirror)
}
