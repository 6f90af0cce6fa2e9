package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// decision is the response to a request. It is valid once the records that the request added to the
// round are in the log.
type decision struct {
	resp    kmsg.Response
	err     error
	visible func(index uint64) // see reply
}

// decide dispatches every request type that a controller decides.
func (r *round) decide(req kmsg.Request) (d decision) {
	switch req := req.(type) {
	case *kmsg.CreateTopicsRequest:
		d.resp = r.topics.createTopics(req)
	case *kmsg.DeleteTopicsRequest:
		d.resp = r.topics.deleteTopics(req)
	case *kmsg.CreatePartitionsRequest:
		d.resp = r.topics.createPartitions(req)
	case *kmsg.AlterPartitionAssignmentsRequest:
		d.resp = r.reassigner.alterPartitionReassignments(req)
		r.repairer.repairAll() // reassignments that add no replica complete immediately
	case *kmsg.ElectLeadersRequest:
		d.resp = r.elector.electLeaders(req)
	case *kmsg.UnregisterBrokerRequest:
		d.resp = r.brokers.unregisterBroker(req)
	case *kmsg.IncrementalAlterConfigsRequest:
		d.resp = r.settings.incrementalAlterConfigs(req)
	case *kmsg.AlterConfigsRequest:
		d.resp = r.settings.alterConfigs(req)
	case *kmsg.UpdateFeaturesRequest:
		d.resp = r.cluster.updateFeatures(req)
	case *kmsg.CreateACLsRequest:
		d.resp = r.security.createACLs(req)
	case *kmsg.DeleteACLsRequest:
		d.resp = r.security.deleteACLs(req)
	case *kmsg.AlterClientQuotasRequest:
		d.resp = r.security.alterClientQuotas(req)
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		d.resp = r.security.alterScramCredentials(req)
	case *kmsg.BrokerRegistrationRequest:
		d = r.brokers.registerBroker(req)
	case *kmsg.BrokerHeartbeatRequest:
		d.resp = r.brokers.heartbeat(req)
	case *kmsg.AlterPartitionRequest:
		d.resp = r.isrs.alterPartition(req)
	case *kmsg.AddRaftVoterRequest:
		d.resp = r.ids.reserveReplica(req)
	case *kmsg.AllocateProducerIDsRequest:
		d.resp = r.ids.allocateProducerIDs(req)
	default:
		d.err = protocol.Errorf(protocol.InvalidRequest, "the controller does not handle %s requests", kmsg.NameForKey(req.Key()))
	}
	if d.resp != nil {
		d.resp.SetVersion(req.GetVersion())
	}
	return d
}

// result converts an error into response fields.
func result(err error) (code int16, message *string) {
	return int16(protocol.CodeOf(err)), protocol.MessageOf(err)
}

// brokerAtEpoch returns a broker if the epoch matches its registration.
func brokerAtEpoch(d *metadata.Delta, id int32, epoch int64) (*metadata.Broker, error) {
	b, ok := d.Broker(id)
	if !ok {
		return nil, protocol.Errorf(protocol.BrokerIDNotRegistered, "broker %d is not registered", id)
	}
	if b.Epoch != epoch {
		return nil, protocol.Errorf(protocol.StaleBrokerEpoch, "broker %d has epoch %d, not %d", id, b.Epoch, epoch)
	}
	return b, nil
}

// up reports whether a broker may lead and be in sync.
func up(d *metadata.Delta, id int32) bool {
	b, ok := d.Broker(id)
	return ok && !b.Fenced && !b.InControlledShutdown
}

// aliveBrokers returns the set of brokers that may lead and be in sync.
func aliveBrokers(d *metadata.Delta) map[int32]bool {
	alive := map[int32]bool{}
	for b := range d.Brokers() {
		alive[b.ID] = up(d, b.ID)
	}
	return alive
}

// nextLeader returns the first replica that is in sync and up, or none.
func nextLeader(d *metadata.Delta, replicas, isr []int32) int32 {
	for _, id := range replicas {
		if slices.Contains(isr, id) && up(d, id) {
			return id
		}
	}
	return metadata.NoLeader
}
