package api

import (
	"slices"

	"github.com/quorate/quorate/core/metadata"
	"github.com/quorate/quorate/protocol"
)

// leaderHints collects partition leaders for responses that send a client to another broker
// (KIP-951). Every leader that is named gets its endpoint; a leader whose endpoint is not known is
// not named.
type leaderHints struct {
	img      *metadata.Image // may be replaced by a later one
	listener string          // selects endpoints that the client can reach
	// endpoints belong to the named leaders. Each is saved when its leader is named, because a later
	// image may lack it.
	endpoints []protocol.Endpoint
}

// leader returns the leader and epoch to name for a partition, or -1 and -1.
func (h *leaderHints) leader(topic string, partition int32) (id, epoch int32) {
	id, epoch, ok := h.img.LeaderFor(topic, partition)
	if !ok || id < 0 {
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

// endpointOf returns how a client that connected to listener reaches a broker: through the broker's
// listener of the same name. Brokers that are fenced have no endpoint.
func endpointOf(img *metadata.Image, id int32, listener string) (protocol.Endpoint, bool) {
	b, ok := img.Broker(id)
	if !ok || b.Fenced {
		return protocol.Endpoint{}, false
	}
	return endpointFor(b, listener)
}

func endpointFor(b *metadata.Broker, listener string) (protocol.Endpoint, bool) {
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

// notHere turns "this broker has no such partition" into what the client has to
// know: that it is led elsewhere, or that there is none.
func (a *API) notHere(t *metadata.Topic, partition int32, err error) error {
	if partition < 0 || int(partition) >= len(t.Partitions) {
		return protocol.Errorf(protocol.UnknownTopicOrPartition, "topic %q has %d partitions, no partition %d", t.Name, len(t.Partitions), partition)
	}
	if code := protocol.CodeOf(err); code == protocol.UnknownTopicOrPartition || code == protocol.UnknownTopicID {
		return protocol.Errorf(protocol.NotLeaderOrFollower, "partition %d of %q is not on broker %d", partition, t.Name, a.cfg.BrokerID)
	}
	return err
}
