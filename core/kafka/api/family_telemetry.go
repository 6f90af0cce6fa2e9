package api

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/kafka/telemetry"
)

// telemetryAPI receives the metrics of clients (KIP-714).
type telemetryAPI struct {
	self      localBroker
	images    Images
	telemetry *telemetry.Receiver
	log       *slog.Logger
}

func (a *telemetryAPI) entries(p *pipeline) []entry {
	return []entry{
		{kmsg.GetTelemetrySubscriptions, 0, 0, clients, handle(p, a.getTelemetrySubscriptions)},
		{kmsg.PushTelemetry, 0, 0, clients, handle(p, a.pushTelemetry)},
	}
}
