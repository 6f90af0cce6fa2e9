package controller

import (
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// A later round of a term repairs whatever a change has made repairable, and looks at nothing else.
func TestLaterRepairsFollowTheChange(t *testing.T) {
	unclean := func(kind metadata.ResourceType, name string) metadata.Record {
		return metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: kind, Name: name}, Name: "unclean.leader.election.enable", Value: new("true")}
	}
	tests := []struct {
		name     string
		change   metadata.Record
		suspects int
		leader   int32
	}{
		{"an unrelated setting", metadata.ConfigRecord{Resource: metadata.ConfigResource{Type: metadata.BrokerResource}, Name: "log.cleaner.threads", Value: new("2")}, 0, metadata.NoLeader},
		{"another topic", unclean(metadata.TopicResource, "idle"), 1, metadata.NoLeader},
		{"the topic's setting", unclean(metadata.TopicResource, "orders"), 1, 2},
		{"the brokers' setting", unclean(metadata.BrokerResource, ""), 2, 2},
		{"the broker returns", metadata.BrokerChangeRecord{ID: 1, Epoch: 1, Fenced: new(false)}, 2, 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			records := append(brokerRecords(2), topicRecords("orders", orders, on(metadata.NoLeader, []int32{1}, 1, 2))...)
			records = append(records, topicRecords("idle", metadata.UUID{9}, on(2, []int32{2}, 2))...)
			first := testRound(image(t, append(records, fence(1))...))
			first.reconcile()
			wantRecords(t, first)

			r := newTrial(first.t, first.delta.Snapshot(), first.now)
			if err := r.delta.Replay(tt.change); err != nil {
				t.Fatal(err)
			}
			if got := r.t.repaired.suspects(r.delta.Snapshot(), aliveBrokers(r.delta), r.self, r.static); len(got) != tt.suspects {
				t.Errorf("%d topics are examined, want %d", len(got), tt.suspects)
			}
			r.reconcile()
			r.awaitElections()
			if got := r.delta.Partition(orders, 0).Leader; got != tt.leader {
				t.Errorf("leader is %d, want %d", got, tt.leader)
			}
		})
	}
}
