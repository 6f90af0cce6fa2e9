package group

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol"
)

func TestWaitingDeadLettersSurviveAFailover(t *testing.T) {
	state := statestore.State{Start: 5, Ranges: []statestore.Range{
		{First: 5, Last: 6, Deliveries: 1, Reason: statestore.Rejected},
		{First: 7, Last: 7},
		{First: 9, Last: 9, Deliveries: 2},
		{First: 10, Last: 10, Deliveries: 2, Reason: statestore.Exhausted},
	}}
	key := statestore.Key{Topic: ordersID, Partition: 3}
	for _, birth := range []int64{0, 100} { // a birth is a second tagged field
		scenario(t, nil, func(t *testing.T, b *broker) {
			b.addToOrders(key.Partition, birth)
			b.subscribeShare("orders")
			b.readShare(0, statestore.NoStart, 1)
			b.readShare(key.Partition, statestore.NoStart, 5)
			saved, err := b.ShareProgress(t.Context(), statestore.Request{Group: "s", Saves: []statestore.Save{{Key: key, Lease: 1, Sequence: 2, State: state}}})
			if err != nil || saved.Saves[0] != protocol.None {
				t.Fatalf("save: %+v, %v", saved, err)
			}

			b.failover()
			if states, err := b.ShareOffsets(t.Context(), "s"); err != nil || !reflect.DeepEqual(states[key], state) {
				t.Errorf("got %+v, %v, want %+v", states[key], err, state)
			}
			waiting := []statestore.Waiting{{Group: "s", Partitions: []statestore.Key{key}}}
			if got := b.WaitingDeadLetters(t.Context()); !reflect.DeepEqual(got, waiting) {
				t.Errorf("got %+v, want %+v", got, waiting)
			}

			b.images.apply(t, metadata.RemoveTopicRecord{ID: ordersID}, metadata.BrokerEpochRecord{Next: birth + 1})
			if got := b.WaitingDeadLetters(t.Context()); got != nil {
				t.Errorf("after the topic's deletion: got %+v", got)
			}
		})
	}
}
