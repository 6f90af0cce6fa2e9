package api

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// controllerAPI passes the requests of other brokers, and changes of the cluster itself, to the controller.
type controllerAPI struct {
	controller Controller
	forwarder  *forwarder
	log        *slog.Logger
}

func (a *controllerAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.AlterPartition, 3, 3, brokers, a.handleDirect},
		{kmsg.UpdateFeatures, 0, 2, clients, handle(p, a.updateFeatures)},
		{kmsg.Envelope, 0, 0, brokers, a.envelopes(p)},
		{kmsg.BrokerRegistration, 4, 4, brokers, a.handleDirect},
		{kmsg.BrokerHeartbeat, 1, 1, brokers, a.handleDirect},
		{kmsg.UnregisterBroker, 0, 0, clients, handle(p, a.unregisterBroker)},
		{kmsg.AllocateProducerIDs, 0, 0, brokers, a.handleDirect},
	}
}
