// Package telemetry receives the metrics that Kafka clients push (KIP-714) and exports them to
// Prometheus.
//
// Subscriptions are part of the cluster's metadata. What a client has to push follows from them
// and from the client's identity alone, so any broker accepts any client's push, and a client
// without a subscription costs no memory. The Receiver holds each client's latest push, in memory only.
//
// Everything in this package is safe for concurrent use.
package telemetry
