package controller

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// An unclean election is recorded so that followers discard the records that the new leader lacks.
func TestUncleanElectionIsRecorded(t *testing.T) {
	records := append(brokerRecords(2), topicRecords("orders", orders, on(metadata.NoLeader, []int32{2}, 2, 1))...)
	r := testRound(image(t, append(records, fence(2))...))
	r.reportLogs()
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = uncleanElection
	r.elector.electLeaders(req)
	if p := r.delta.Partition(orders, 0); p.Leader != 1 || p.UncleanEpoch != 1 {
		t.Errorf("got %+v, want leader 1 and unclean epoch 1", p)
	}
}

func TestElectLeaders(t *testing.T) {
	records := append(brokerRecords(4), topicRecords("orders", orders,
		on(2, []int32{2, 1}, 1, 2),                 // 0
		on(1, []int32{1, 2}, 1, 2),                 // 1
		on(2, []int32{2}, 1, 2),                    // 2: broker 1 is not in sync
		on(metadata.NoLeader, []int32{4}, 4, 2, 1), // 3: the ISR is gone
		on(metadata.NoLeader, []int32{4}, 4),       // 4: all replicas are gone
		on(2, []int32{2, 4}, 4, 2),                 // 5: the preferred leader is gone
	)...)
	records = append(records, fence(4))
	leads := func(partition, leader int32, isr ...int32) metadata.Record {
		return metadata.PartitionChangeRecord{TopicID: orders, Partition: partition, Leader: &leader, ISR: isr}
	}
	salvaged := metadata.PartitionChangeRecord{TopicID: orders, Partition: 3, Leader: new(int32(1)), ISR: []int32{1}, ELR: &metadata.Eligible{}, Unclean: true}
	named := []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0, 1, 2, 3, 4, 5, 6, -1}}, {Topic: "none", Partitions: []int32{0}}}
	tests := []struct {
		name     string
		election int8
		topics   []kmsg.ElectLeadersRequestTopic
		want     []string
		records  []metadata.Record
	}{{
		name: "preferred", topics: named,
		want: []string{
			"orders-0 NONE", "orders-1 ELECTION_NOT_NEEDED", "orders-2 PREFERRED_LEADER_NOT_AVAILABLE", "orders-3 PREFERRED_LEADER_NOT_AVAILABLE",
			"orders-4 PREFERRED_LEADER_NOT_AVAILABLE", "orders-5 PREFERRED_LEADER_NOT_AVAILABLE",
			"orders-6 UNKNOWN_TOPIC_OR_PARTITION", "orders--1 UNKNOWN_TOPIC_OR_PARTITION", "none-0 UNKNOWN_TOPIC_OR_PARTITION",
		},
		records: []metadata.Record{leads(0, 1)},
	}, {
		name: "unclean", election: 1, topics: named,
		want: []string{
			"orders-0 ELECTION_NOT_NEEDED", "orders-1 ELECTION_NOT_NEEDED", "orders-2 ELECTION_NOT_NEEDED", "orders-3 NONE",
			"orders-4 ELIGIBLE_LEADERS_NOT_AVAILABLE", "orders-5 ELECTION_NOT_NEEDED",
			"orders-6 UNKNOWN_TOPIC_OR_PARTITION", "orders--1 UNKNOWN_TOPIC_OR_PARTITION", "none-0 UNKNOWN_TOPIC_OR_PARTITION",
		},
		records: []metadata.Record{salvaged},
	}, {
		name: "all partitions, preferred",
		want: []string{
			"orders-0 NONE", "orders-2 PREFERRED_LEADER_NOT_AVAILABLE", "orders-3 PREFERRED_LEADER_NOT_AVAILABLE",
			"orders-4 PREFERRED_LEADER_NOT_AVAILABLE", "orders-5 PREFERRED_LEADER_NOT_AVAILABLE",
		},
		records: []metadata.Record{leads(0, 1)},
	}, {
		name: "all partitions, unclean", election: 1,
		want:    []string{"orders-3 NONE", "orders-4 ELIGIBLE_LEADERS_NOT_AVAILABLE"},
		records: []metadata.Record{salvaged},
	}, {
		name: "a partition twice", topics: []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0, 0}}},
		want:    []string{"orders-0 NONE", "orders-0 NONE"},
		records: []metadata.Record{leads(0, 1)},
	}, {
		name: "an unknown type", election: 2, topics: []kmsg.ElectLeadersRequestTopic{{Topic: "orders", Partitions: []int32{0}}},
		want: []string{"orders-0 INVALID_REQUEST"},
	}}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := testRound(image(t, records...))
			r.reportLogs()
			req := kmsg.NewPtrElectLeadersRequest()
			req.ElectionType, req.Topics = tt.election, tt.topics
			var got []string
			for _, topic := range r.elector.electLeaders(req).Topics {
				for _, p := range topic.Partitions {
					got = append(got, fmt.Sprintf("%s-%d %v", topic.Topic, p.Partition, code(p.ErrorCode)))
				}
			}
			if d := cmp.Diff(tt.want, got); d != "" {
				t.Errorf("results (-want +got):\n%s", d)
			}
			wantRecords(t, r, slices.Clone(tt.records)...)
		})
	}
}
