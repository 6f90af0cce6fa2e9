package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/kafka/telemetry"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

// pushTelemetry answers PushTelemetry (key 72, KIP-714), v0.
func (a *telemetryAPI) pushTelemetry(_ context.Context, s *Session, req *kmsg.PushTelemetryRequest) (*kmsg.PushTelemetryResponse, error) {
	err := a.telemetry.Receive(telemetry.Push{
		Client:       telemetryClient(s, req.ClientInstanceID),
		Subscription: req.SubscriptionID,
		Terminating:  req.Terminating,
		Codec:        record.Codec(req.CompressionType),
		Payload:      req.Metrics,
	}, a.maxTelemetryBytes())
	if err != nil { // the response has no field for the reason
		a.log.Debug("client metrics refused", "client_id", s.ClientID, "error", err)
	}
	return &kmsg.PushTelemetryResponse{ErrorCode: int16(protocol.CodeOf(err))}, nil
}
