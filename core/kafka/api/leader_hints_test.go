package api

import (
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
)

// changed returns the image with the records applied.
func changed(t *testing.T, base *metadata.Image, records ...metadata.Record) *metadata.Image {
	t.Helper()
	d := metadata.NewDelta(base)
	if err := d.ReplayAll(records); err != nil {
		t.Fatal(err)
	}
	return d.Image(base.Index+1, 1, consensus.Gate{})
}

// published is the latest image.
type published struct{ img *metadata.Image }

func (p published) Current() *metadata.Image { return p.img }
func (published) Changed() <-chan struct{}   { return nil }

// recorded is the leaderFunc of a broker that is no member of any loglet.
func recorded(_ metadata.UUID, _ int32, p *metadata.Partition) (leader, epoch int32) {
	return p.Leader, p.LeaderEpoch
}

// A long poll that ends because leadership has moved names the new leader (KIP-951).
func TestFetchReportsCurrentLeader(t *testing.T) {
	orders := metadata.UUID{1}
	records := []metadata.Record{metadata.TopicRecord{Name: "orders", ID: orders}}
	for id := int32(1); id <= 2; id++ {
		records = append(records, metadata.RegisterBrokerRecord{
			ID: id, Epoch: int64(id), Incarnation: metadata.UUID{byte(id)},
			Listeners: []metadata.Endpoint{{Name: "clients", Host: "h", Port: 9092}},
		})
	}
	records = append(records, metadata.PartitionRecord{TopicID: orders, Replicas: []int32{1, 2}, ISR: []int32{1, 2}, Leader: 1})
	began := changed(t, metadata.Empty(), records...)
	now := changed(t, began, metadata.PartitionChangeRecord{TopicID: orders, Leader: new(int32(2))})
	f := fetching{api: &fetchAPI{images: published{now}}, img: began, hints: leaderHints{img: began, leaders: recorded, listener: "clients"}}
	out := protocol.NewFetchedPartition(0, 0)
	f.fail(&protocol.FetchedTopic{Name: "orders"}, &out, protocol.Errorf(protocol.NotLeaderOrFollower, "moved"))
	if out.Leader != 2 || out.LeaderEpoch != 1 {
		t.Errorf("got leader %d in epoch %d, want 2 in epoch 1", out.Leader, out.LeaderEpoch)
	}
}

// A response has the endpoint of every leader that it names, even if other partitions are looked up
// in a later image without that broker (KIP-951).
func TestNamedLeadersHaveEndpoints(t *testing.T) {
	orders := metadata.UUID{1}
	var records []metadata.Record
	for id := int32(1); id <= 3; id++ {
		records = append(records, metadata.RegisterBrokerRecord{
			ID: id, Epoch: int64(id), Incarnation: metadata.UUID{byte(id)},
			Listeners: []metadata.Endpoint{{Name: "clients", Host: "h", Port: 9092}},
		})
	}
	records = append(records, metadata.TopicRecord{Name: "orders", ID: orders})
	for p := range int32(3) {
		records = append(records, metadata.PartitionRecord{TopicID: orders, Partition: p, Replicas: []int32{p + 1}, ISR: []int32{p + 1}, Leader: p + 1})
	}
	img := changed(t, metadata.Empty(), records...)
	h := leaderHints{img: img, leaders: recorded, listener: "clients"}
	named := map[int32]bool{}
	for partition, want := range map[int32]int32{0: 1, 1: 2} {
		leader, _ := h.leader("orders", partition)
		if leader != want {
			t.Fatalf("partition %d is led by %d, want %d", partition, leader, want)
		}
		named[leader] = true
	}
	h.img = changed(t, img, metadata.UnregisterBrokerRecord{ID: 2, Epoch: 2}, metadata.UnregisterBrokerRecord{ID: 3, Epoch: 3})
	if leader, epoch := h.leader("orders", 2); leader != -1 || epoch != -1 {
		t.Errorf("got leader %d in epoch %d, want -1 and -1 for a leader without an endpoint", leader, epoch)
	}
	for _, e := range h.endpoints {
		delete(named, e.ID)
	}
	if len(named) > 0 {
		t.Errorf("named without an endpoint: %v", named)
	}
}
