package api

import (
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/kafka/server"
	"github.com/quorate/quorate/protocol"
)

// leaderHints collects partition leaders for responses that send a client to another broker
// (KIP-951). A hint always includes the leader's endpoint; a leader whose endpoint is unknown is
// omitted.
type leaderHints struct {
	img      *metadata.Image // may be replaced by a newer image
	leaders  leaderFunc
	listener string // selects endpoints that the client can reach
	// endpoints holds the hinted leaders' endpoints. Each is saved when the hint is made, because a
	// newer image may lack it.
	endpoints []protocol.Endpoint
}

// leader returns the leader and epoch to report for a partition, or -1 and -1.
func (h *leaderHints) leader(topic string, partition int32) (id, epoch int32) {
	id, epoch = h.leaders.named(h.img, topic, partition)
	if id < 0 {
		return -1, -1
	}
	e, ok := endpointOf(h.img, id, h.listener)
	if !ok {
		return -1, -1
	}
	if !slices.ContainsFunc(h.endpoints, func(known protocol.Endpoint) bool { return known.ID == id }) {
		h.endpoints = append(h.endpoints, e)
	}
	return id, epoch
}

// endpointOf returns the address of the broker listener with the same name as the client's listener.
// Fenced brokers have no endpoint.
func endpointOf(img *metadata.Image, id int32, listener string) (protocol.Endpoint, bool) {
	b, ok := img.Broker(id)
	if !ok || b.Fenced {
		return protocol.Endpoint{}, false
	}
	return endpointFor(b, listener)
}

func endpointFor(b *metadata.Broker, listener string) (protocol.Endpoint, bool) {
	if listener == server.Delegated {
		host, port := server.DelegatedEndpoint(b.ID)
		return protocol.Endpoint{ID: b.ID, Host: host, Port: port, Rack: rackOf(b)}, true
	}
	for _, l := range b.Listeners {
		if l.Name == listener {
			return protocol.Endpoint{ID: b.ID, Host: l.Host, Port: l.Port, Rack: rackOf(b)}, true
		}
	}
	return protocol.Endpoint{}, false
}

func rackOf(b *metadata.Broker) *string {
	if b.Rack == "" {
		return nil
	}
	return &b.Rack
}
