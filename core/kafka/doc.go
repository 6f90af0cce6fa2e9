// Package kafka holds what speaks Kafka's protocol: the sockets (server, peergreeting), the handler of each API (api), and the
// metrics that clients push (telemetry).
//
// A new Kafka API belongs in package api. A handler checks permissions and translates; the state that it changes
// belongs to the controller, a replica or a coordinator.
package kafka
