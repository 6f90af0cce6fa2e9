package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// reassigner starts, cancels and completes the reassignments of partitions.
type reassigner struct {
	draft     *draft
	backends  *backendCheck
	handovers *handovers
}

// alterPartitionReassignments answers AlterPartitionReassignments (key 45, KIP-455).
//
// The new replicas are added alongside the old ones and catch up. Once they are all in sync, the
// old replicas are removed. reconcile detects this; see reassigned.
func (r *reassigner) alterPartitionReassignments(req *kmsg.AlterPartitionAssignmentsRequest) *kmsg.AlterPartitionAssignmentsResponse {
	resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	resp.AllowReplicationFactorChange = req.AllowReplicationFactorChange
	mayResize := req.Version < 1 || req.AllowReplicationFactorChange
	for _, topic := range req.Topics {
		out := kmsg.NewAlterPartitionAssignmentsResponseTopic()
		out.Topic = topic.Topic
		for _, p := range topic.Partitions {
			one := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
			one.Partition = p.Partition
			one.ErrorCode, one.ErrorMessage = result(r.reassign(topic.Topic, p, mayResize))
			out.Partitions = append(out.Partitions, one)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// reassign starts or changes the reassignment of a partition, or cancels it if no replicas are given.
func (r *reassigner) reassign(topic string, requested kmsg.AlterPartitionAssignmentsRequestTopicPartition, mayResize bool) error {
	t, ok := r.draft.delta.Topic(topic)
	if !ok || requested.Partition < 0 || int(requested.Partition) >= len(t.Partitions) {
		return protocol.Errorf(protocol.UnknownTopicOrPartition, "The topic-partition was not found.")
	}
	p := t.Partitions[requested.Partition]
	original := without(p.Replicas, p.Adding)
	rec := metadata.PartitionChangeRecord{TopicID: t.ID, Partition: requested.Partition}
	if requested.Replicas == nil {
		if len(p.Adding)+len(p.Removing) == 0 {
			return protocol.Errorf(protocol.NoReassignmentInProgress, "There is no reassignment in progress for this partition.")
		}
		return r.settle(rec, p, original)
	}
	if err := r.checkTarget(requested.Replicas, len(original), mayResize); err != nil {
		return err
	}
	if err := r.backends.checkResize(topic, len(requested.Replicas)); err != nil {
		return err
	}
	if err := r.refuseRegrowth(topic, original, requested.Replicas); err != nil {
		return err
	}
	if err := refuseCordoned(r.draft.delta, without(requested.Replicas, p.Replicas)); err != nil {
		return err
	}
	removing := without(original, requested.Replicas)
	adding := without(requested.Replicas, original)
	rec.Replicas = slices.Concat(requested.Replicas, removing)
	rec.Reassignment = &metadata.Reassignment{Adding: adding, Removing: removing}
	// Drop the replicas that an earlier reassignment was adding and this one does not need.
	return r.shrinkTo(rec, p)
}

// checkTarget validates the target replicas of a partition.
func (r *reassigner) checkTarget(replicas []int32, size int, mayResize bool) error {
	if len(replicas) == 0 {
		return protocol.Errorf(protocol.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	}
	for n, id := range replicas {
		if _, ok := r.draft.delta.Broker(id); !ok {
			return protocol.Errorf(protocol.InvalidReplicaAssignment, "The manual partition assignment includes broker %d, but no such broker is registered.", id)
		}
		if slices.Contains(replicas[:n], id) {
			return protocol.Errorf(protocol.InvalidReplicaAssignment, "The manual partition assignment includes the broker %d more than once.", id)
		}
	}
	if !mayResize && len(replicas) != size {
		return protocol.Errorf(protocol.InvalidReplicationFactor, "The replication factor is changed from %d to %d.", size, len(replicas))
	}
	return nil
}

// settle ends a reassignment with these replicas.
func (r *reassigner) settle(rec metadata.PartitionChangeRecord, p *metadata.Partition, replicas []int32) error {
	rec.Replicas, rec.Reassignment = replicas, &metadata.Reassignment{}
	return r.shrinkTo(rec, p)
}

// shrinkTo commits rec, with an ISR and a leader among its replicas. It is refused if no in-sync
// replica would remain.
func (r *reassigner) shrinkTo(rec metadata.PartitionChangeRecord, p *metadata.Partition) error {
	isr := slices.DeleteFunc(slices.Clone(p.ISR), func(id int32) bool { return !slices.Contains(rec.Replicas, id) })
	if len(isr) == 0 {
		return protocol.Errorf(protocol.InvalidReplicaAssignment, "None of the replicas %v has every record of the partition; only %v do.", rec.Replicas, p.ISR)
	}
	if topic, _ := r.draft.delta.TopicByID(rec.TopicID); r.dropsMajority(topic.Name, p, isr, len(rec.Replicas)-len(rec.Reassignment.Adding)) {
		return protocol.Errorf(protocol.InvalidReplicaAssignment, "Of the replicas %v, only %v have every record of the partition, and its backend promises a majority: wait until more are in sync.", rec.Replicas, isr)
	}
	if !slices.Equal(isr, p.ISR) {
		rec.ISR = isr
	}
	if p.Leader != metadata.NoLeader && !slices.Contains(isr, p.Leader) {
		if !p.OnLoglet() && !r.handovers.allows(handoverOf(rec.TopicID, rec.Partition, p)) {
			return protocol.Errorf(protocol.RequestTimedOut, "The replicas %v may lack records that broker %d has acknowledged: try again when they have caught up.", rec.Replicas, p.Leader)
		}
		rec.Leader = new(nextLeader(r.draft.delta, rec.Replicas, isr))
	}
	return r.draft.stage(rec)
}

// finishReassignments ends the reassignments of a topic whose new replicas are all in sync and whose
// old replicas can be removed.
func (r *reassigner) finishReassignments(topic *metadata.Topic) {
	var changes []metadata.PartitionChangeRecord
	for n, p := range topic.Partitions {
		if len(p.Adding)+len(p.Removing) == 0 || p.OnLoglet() || !r.reassigned(topic.Name, p) {
			continue
		}
		rec := metadata.PartitionChangeRecord{TopicID: topic.ID, Partition: int32(n)}
		rec.Replicas, rec.Reassignment = without(p.Replicas, p.Removing), &metadata.Reassignment{}
		if isr := without(p.ISR, p.Removing); !slices.Equal(isr, p.ISR) {
			rec.ISR = isr
		}
		if p.Leader != metadata.NoLeader && slices.Contains(p.Removing, p.Leader) {
			handover := handoverOf(topic.ID, int32(n), p)
			if !r.handovers.allows(handover) {
				r.handovers.announce(handover)
				continue
			}
			rec.Leader = new(nextLeader(r.draft.delta, rec.Replicas, without(p.ISR, p.Removing)))
		}
		changes = append(changes, rec)
	}
	for _, rec := range changes {
		r.draft.must(rec)
	}
}

// reassigned reports whether all added replicas are in sync and the remaining replicas can take over.
func (r *reassigner) reassigned(topic string, p *metadata.Partition) bool {
	for _, id := range p.Adding {
		if !slices.Contains(p.ISR, id) {
			return false
		}
	}
	staying := without(p.ISR, p.Removing)
	return p.Leader != metadata.NoLeader && nextLeader(r.draft.delta, staying, staying) != metadata.NoLeader && !r.dropsMajority(topic, p, staying, len(p.Replicas)-len(p.Removing))
}

// dropsMajority reports whether removing replicas would leave a topic that asks for a backend with complete copies on
// less than a majority of its replicas.
func (r *reassigner) dropsMajority(topic string, p *metadata.Partition, isr []int32, replicas int) bool {
	return len(isr) < len(p.ISR) && len(isr) < metadata.Majority(replicas) && replicas%2 == 1 && r.draft.topicConfig(topic).Replication() != metadata.InSyncReplicas
}

// without returns a new slice of the ids that are not in others, in order.
func without(ids, others []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(others, id) })
}
