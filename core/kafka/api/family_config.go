package api

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// configAPI describes and changes settings.
type configAPI struct {
	self      localBroker
	images    Images
	auth      *authorizer
	forwarder *forwarder
	log       *slog.Logger
}

func (a *configAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.DescribeConfigs, 1, 4, clients, handle(p, a.describeConfigs)},
		{kmsg.AlterConfigs, 0, 2, clients, handle(p, a.alterConfigs)},
		{kmsg.IncrementalAlterConfigs, 0, 1, clients, handle(p, a.incrementalAlterConfigs)},
		{kmsg.ListConfigResources, 0, 1, clients, handle(p, a.listConfigResources)},
	}
}
