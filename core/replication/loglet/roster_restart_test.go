package loglet

import (
	"slices"
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// A rollout takes the next node once a restarted member is in sync, so reports from before the restart must not count.
func TestRestartedMemberIsInSyncOnlyOnceItReports(t *testing.T) {
	r, d := newLed(1, 2, 3), metadata.NewDelta(metadata.Empty())
	l := &metadata.Loglet{}
	for _, p := range r.members {
		l.Members = append(l.Members, consensus.Member{BrokerID: p.Broker, ReplicaID: p.Replica})
	}
	epoch := int64(0)
	register := func(brokers ...int32) {
		for _, id := range brokers {
			epoch++
			if err := d.ReplayAll([]metadata.Record{metadata.RegisterBrokerRecord{ID: id, Epoch: epoch, Replica: uint64(id)}}); err != nil {
				t.Fatal(err)
			}
		}
		r.see(d.Snapshot(), l)
	}
	want := func(when string, got []int32, want ...int32) {
		t.Helper()
		if !slices.Equal(got, want) {
			t.Errorf("%s: brokers %v are in sync, want %v", when, got, want)
		}
	}
	register(1, 2, 3)
	want("at first", r.round(10, 10, 10), 1, 2, 3)
	register()
	want("after one missed report", r.round(10, 10, 0), 1, 2, 3)
	register(3)
	want("after the restart", r.round(10, 10, 0), 1, 2)
	want("after its next report", r.round(10, 10, 10), 1, 2, 3)
}
