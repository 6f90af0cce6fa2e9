package broker

import (
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

func TestWhichPartitionsARolloutWaitsFor(t *testing.T) {
	both, first := []int32{1, 2}, []int32{1}
	for _, tt := range []struct {
		name string
		p    metadata.Partition
		want bool
	}{
		{"behind", metadata.Partition{Replicas: both, ISR: first, Leader: 1}, true},
		{"in sync", metadata.Partition{Replicas: both, ISR: both, Leader: 1}, false},
		{"elsewhere", metadata.Partition{Replicas: first, ISR: first, Leader: 1}, false},
		{"without a leader", metadata.Partition{Replicas: both, ISR: first, Leader: metadata.NoLeader}, false},
		{"being moved here", metadata.Partition{Replicas: both, ISR: first, Leader: 1, Adding: []int32{2}}, false},
	} {
		if got := isCatchingUp(&tt.p, 2); got != tt.want {
			t.Errorf("%s: got %v", tt.name, got)
		}
	}
}

func TestBrokerStaysCaughtUp(t *testing.T) {
	image := func(isr ...int32) *metadata.Image {
		d, topic := metadata.NewDelta(metadata.Empty()), metadata.UUID{1}
		if err := d.ReplayAll([]metadata.Record{
			metadata.RegisterBrokerRecord{ID: 1, Epoch: 1},
			metadata.RegisterBrokerRecord{ID: 2, Epoch: 2},
			metadata.TopicRecord{Name: "t", ID: topic},
			metadata.PartitionRecord{TopicID: topic, Replicas: []int32{1, 2}, ISR: isr, Leader: 1},
		}); err != nil {
			t.Fatal(err)
		}
		return d.Image(1, 1, consensus.Gate{})
	}
	var c catchUp
	for _, step := range []struct {
		name  string
		img   *metadata.Image
		epoch int64
		ready bool
	}{
		{"in sync in an earlier registration", image(1, 2), 3, false},
		{"behind", image(1), 2, false},
		{"in sync", image(1, 2), 2, true},
		{"behind again", image(1), 2, true},
	} {
		if err := c.check(step.img, 2, step.epoch); (err == nil) != step.ready {
			t.Errorf("%s: got %v", step.name, err)
		}
	}
}
