package controller

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

func TestPlacementOrder(t *testing.T) {
	for _, tt := range []struct {
		name, racks string // one letter for each broker
		factor      int
		want        [][]int32
	}{
		{"followers change with each round", "aaaa", 2, [][]int32{
			{1, 2},
			{2, 3},
			{3, 4},
			{4, 1},
			{1, 3},
			{2, 4},
			{3, 1},
			{4, 2},
			{1, 4},
			{2, 1},
			{3, 2},
			{4, 3},
			{1, 2},
			{2, 3},
			{3, 4},
			{4, 1},
			{1, 3},
			{2, 4},
			{3, 1},
			{4, 2},
			{1, 4},
		}},
		{"racks take turns", "aaabb", 1, [][]int32{{1}, {4}, {2}, {5}, {3}}},
	} {
		var brokers []*metadata.Broker
		for n, rack := range tt.racks {
			brokers = append(brokers, &metadata.Broker{ID: int32(n + 1), Rack: string(rack)})
		}
		place := placement{alive: rackOrder(brokers)}
		for n, want := range tt.want {
			if got := place.replicas(n, tt.factor); !slices.Equal(got, want) {
				t.Errorf("%s: partition %d is on %v, want %v", tt.name, n, got, want)
			}
		}
	}
}

func TestPlacementNeedsALiveBroker(t *testing.T) {
	r := testRound(image(t, append(brokerRecords(1), fence(1))...))
	wantCode(t, "create", code(r.topics.createTopics(createRequest("a")).Topics[0].ErrorCode), protocol.InvalidReplicationFactor)
}

func TestManualPlacementObeysThePartitionLimit(t *testing.T) {
	r := testRound(image(t, brokerRecords(1)...), func(c *Config) { c.MaxPartitionsPerRequest = 1 })
	var assigned []kmsg.CreateTopicsRequestTopicReplicaAssignment
	for n, want := range []protocol.ErrorCode{protocol.None, protocol.PolicyViolation} {
		assigned = append(assigned, assignment(int32(n), 1))
		_, err := r.topics.assignedPartitions(orders, assigned)
		wantCode(t, fmt.Sprint(n+1, " partitions"), protocol.CodeOf(err), want)
	}
}
