package metadata

import "testing"

func TestReplicaIDsStartAtZero(t *testing.T) {
	for id, valid := range map[int32]bool{-1: false, 0: true} {
		err := NewDelta(Empty()).ReplayAll([]Record{
			TopicRecord{Name: "orders", ID: orders},
			PartitionRecord{TopicID: orders, Replicas: []int32{1, id}, ISR: []int32{1}, Leader: 1},
		})
		if (err == nil) != valid {
			t.Errorf("replica on broker %d: got %v, want valid = %v", id, err, valid)
		}
	}
}
