package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

// unregisterBroker answers UnregisterBroker (key 64, KIP-500), which removes a broker that is
// permanently gone. It refuses a live broker, which would only register again, and a broker that
// still has replicas, which would be lost with it. It also refuses a broker that alone upholds a
// cluster setting.
func (d *brokerDecider) unregisterBroker(req *kmsg.UnregisterBrokerRequest) *kmsg.UnregisterBrokerResponse {
	resp := kmsg.NewPtrUnregisterBrokerResponse()
	resp.ErrorCode, resp.ErrorMessage = result(d.unregister(req.BrokerID))
	return resp
}

func (d *brokerDecider) unregister(id int32) error {
	b, ok := d.draft.delta.Broker(id)
	if !ok {
		return protocol.Errorf(protocol.BrokerIDNotRegistered, "Broker %d is not registered.", id)
	}
	if !b.Fenced {
		return protocol.Errorf(protocol.InvalidRequest, "Broker %d is alive: stop it first.", id)
	}
	var held []string
	for topic := range d.draft.delta.Topics() {
		for n, p := range topic.Partitions {
			if slices.Contains(p.Replicas, id) {
				held = append(held, partitionName(topic.Name, n))
			}
		}
	}
	if len(held) > 0 {
		slices.Sort(held)
		return protocol.Errorf(protocol.InvalidRequest, "Broker %d has replicas of %s: reassign them first.", id, named(held))
	}
	if err := d.draft.delta.Snapshot().CheckDeparture(id); err != nil {
		return protocol.Errorf(protocol.InvalidRequest, "%v", err)
	}
	d.log.Info("broker unregistered", "broker", id, "epoch", b.Epoch)
	records := []metadata.Record{metadata.UnregisterBrokerRecord{ID: id, Epoch: b.Epoch}}
	if cordoned(d.draft.delta, id) { // a later broker with this id must not inherit the cordon
		records = append(records, metadata.ConfigRecord{Resource: metadata.ResourceOfBroker(id), Name: settings.Cordon})
	}
	if file := metadata.RemoveFileRecord(id); d.draft.delta.Snapshot().Defines(file) {
		records = append(records, file)
	}
	if err := d.draft.stage(records...); err != nil {
		return err
	}
	d.agreement.agree()
	return nil
}
