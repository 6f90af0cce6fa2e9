package api

import (
	"context"
	"strconv"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/kafka/telemetry"
	"github.com/quorate/quorate/protocol/record"
)

// getTelemetrySubscriptions answers GetTelemetrySubscriptions (key 71, KIP-714), v0. It asks for
// cumulative sums instead of deltas, because Prometheus expects those.
func (a *telemetryAPI) getTelemetrySubscriptions(_ context.Context, s *Session, req *kmsg.GetTelemetrySubscriptionsRequest) (*kmsg.GetTelemetrySubscriptionsResponse, error) {
	instance := req.ClientInstanceID
	if instance == [16]byte{} {
		instance = uuid.New()
	}
	subscription := a.telemetry.Subscription(telemetryClient(s, instance))
	return &kmsg.GetTelemetrySubscriptionsResponse{
		ClientInstanceID:         instance,
		SubscriptionID:           subscription.ID(),
		RequestedMetrics:         subscription.Prefixes,
		PushIntervalMillis:       int32(subscription.Interval.Milliseconds()),
		TelemetryMaxBytes:        int32(a.maxTelemetryBytes()),
		AcceptedCompressionTypes: []int8{int8(record.Zstd), int8(record.LZ4), int8(record.Gzip), int8(record.Snappy)},
	}, nil
}

func (a *telemetryAPI) maxTelemetryBytes() int {
	return int(a.self.config(a.images.Current()).Int64("telemetry.max.bytes"))
}

func telemetryClient(s *Session, instance [16]byte) telemetry.Client {
	return telemetry.Client{
		Instance: instance, ID: s.ClientID, Software: s.SoftwareName, SoftwareVersion: s.SoftwareVersion,
		Host: s.Host, Port: strconv.Itoa(int(s.Remote.Port())), Principal: s.Principal,
	}
}
