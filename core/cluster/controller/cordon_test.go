package controller

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/protocol"
)

// roundOfFour returns a round with four brokers.
func roundOfFour(t *testing.T, more ...metadata.Record) *trial {
	return testRound(image(t, slices.Concat(brokerRecords(4), more)...))
}

func TestBalancingSettings(t *testing.T) {
	for _, tt := range []struct {
		broker, name, value string
		want                protocol.ErrorCode
	}{
		{"4", settings.Cordon, " * ", protocol.None},
		{"4", settings.Cordon, "", protocol.None},
		{"4", settings.Cordon, "/data", protocol.InvalidRequest},
		{"", settings.Cordon, "*", protocol.InvalidRequest},
		{"", settings.ReassignmentRate, "1000", protocol.None},
		{"", settings.ReassignmentRate, "0", protocol.InvalidRequest},
		{"4", settings.ReassignmentRate, "1000", protocol.InvalidRequest},
	} {
		what := tt.name + "=" + tt.value + " on broker " + tt.broker
		wantCode(t, what, setConfig(roundOfFour(t), metadata.BrokerResource, tt.broker, tt.name, tt.value), tt.want)
	}
}

func TestCordonedBrokerGetsNoNewReplicas(t *testing.T) {
	r := roundOfFour(t, topicRecords("orders", orders, on(1, []int32{1, 2}, 1, 2), on(4, []int32{4, 2}, 4, 2))...)
	wantCode(t, "cordon", setConfig(r, metadata.BrokerResource, "4", settings.Cordon, "*"), protocol.None)
	create := func(topic kmsg.CreateTopicsRequestTopic) protocol.ErrorCode {
		return code(r.topics.createTopics(&kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{topic}}).Topics[0].ErrorCode)
	}
	reassign := func(partition int32, replicas ...int32) protocol.ErrorCode {
		return protocol.CodeOf(r.reassigner.reassign("orders", kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: partition, Replicas: replicas}, true))
	}

	wantCode(t, "placed partitions", create(kmsg.CreateTopicsRequestTopic{Topic: "placed", NumPartitions: 8, ReplicationFactor: 3}), protocol.None)
	wantCode(t, "added partitions", protocol.CodeOf(r.topics.addPartitions(kmsg.CreatePartitionsRequestTopic{Topic: "placed", Count: 16}, false)), protocol.None)
	placed, _ := r.delta.Topic("placed")
	for n, p := range placed.Partitions {
		if slices.Contains(p.Replicas, 4) {
			t.Errorf("partition %d is on %v", n, p.Replicas)
		}
	}
	wide := kmsg.CreateTopicsRequestTopic{Topic: "wide", NumPartitions: 1, ReplicationFactor: 4}
	wantCode(t, "a replica on every broker", create(wide), protocol.InvalidReplicationFactor)
	wantCode(t, "an assignment", create(kmsg.CreateTopicsRequestTopic{
		Topic: "assigned", NumPartitions: -1, ReplicationFactor: -1, ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{assignment(0, 1, 4)},
	}), protocol.InvalidReplicaAssignment)
	wantCode(t, "a move to the broker", reassign(0, 1, 4), protocol.InvalidReplicaAssignment)
	wantCode(t, "a move that keeps its replica", reassign(1, 4, 3), protocol.None)

	wantCode(t, "uncordon", setConfig(r, metadata.BrokerResource, "4", settings.Cordon, ""), protocol.None)
	wantCode(t, "a replica on every broker, afterwards", create(wide), protocol.None)
}

func TestCordonEndsWithTheRegistration(t *testing.T) {
	r := roundOfFour(t, fence(4))
	wantCode(t, "cordon a broker that is down", setConfig(r, metadata.BrokerResource, "4", settings.Cordon, "*"), protocol.None)
	wantCode(t, "unregister", protocol.CodeOf(r.brokers.unregister(4)), protocol.None)
	if left := r.delta.Config(metadata.ResourceOfBroker(4)); len(left) > 0 {
		t.Errorf("the broker still has the settings %v", left)
	}
}
