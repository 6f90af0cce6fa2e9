package partitiondirs

import (
	"testing"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/test/must"
)

const thisBroker = 1

var ordersKey = Key{"orders", 0, metadata.UUID{1}}

func imageOf(t *testing.T, records ...metadata.Record) *metadata.Image {
	t.Helper()
	delta := metadata.NewDelta(metadata.Empty())
	must.NoError(t, delta.ReplayAll(records))
	return delta.Image(1, 1, consensus.Gate{})
}

// ordersOn returns the records that put ordersKey on one broker, in leader epoch 7, followed by more.
func ordersOn(broker, uncleanEpoch int32, more ...metadata.Record) []metadata.Record {
	return append([]metadata.Record{
		metadata.TopicRecord{Name: ordersKey.Topic, ID: ordersKey.TopicID},
		metadata.PartitionRecord{
			TopicID: ordersKey.TopicID, Replicas: []int32{broker}, ISR: []int32{broker}, Leader: broker,
			LeaderEpoch: 7, PartitionEpoch: 20, UncleanEpoch: uncleanEpoch,
		},
	}, more...)
}

func movedFrom(broker, partitionEpoch int32) metadata.Record {
	return metadata.TombstoneRecord{TopicID: ordersKey.TopicID, Broker: broker, PartitionEpoch: partitionEpoch}
}

func deletionOf(topic metadata.UUID) []metadata.Record {
	return []metadata.Record{metadata.TombstoneRecord{TopicID: topic, Partition: metadata.WholeTopic}}
}

func TestDispositions(t *testing.T) {
	var (
		moved = movedFrom(thisBroker, 10)

		deleted   = disposition{}
		spare     = disposition{spare: true, epoch: 7}
		unknown   = disposition{reason: "the metadata has no such topic, and records no deletion or move"}
		elsewhere = disposition{reason: "the metadata assigns it to brokers 2, and records no deletion or move"}
		newer     = disposition{reason: "the metadata records a move away from this broker, but the replica may be newer"}
		unclean   = disposition{reason: "it was moved away after an election chose a replica that may lack its records"}
		disputed  = disposition{reason: "it was moved away while the leader may have lacked acknowledged records"}
	)
	tests := []struct {
		name             string
		records          []metadata.Record
		since, lastEpoch int32
		disputed         bool
		want             disposition
	}{
		{name: "deleted topic", records: deletionOf(ordersKey.TopicID), want: deleted},
		{name: "deleted topic, disputed", records: deletionOf(ordersKey.TopicID), disputed: true, want: deleted},
		{name: "unknown topic", want: unknown},
		{name: "another topic deleted", records: deletionOf(metadata.UUID{2}), want: unknown},
		{name: "unknown topic with a move", records: []metadata.Record{moved}, want: unknown},
		{name: "no recorded move", records: ordersOn(2, 0), want: elsewhere},
		{name: "moved from another broker", records: ordersOn(2, 0, movedFrom(3, 10)), want: elsewhere},
		{name: "moved", records: ordersOn(2, 0, moved), since: 9, want: spare},
		{name: "replica as new as the move", records: ordersOn(2, 0, moved), since: 10, want: newer},
		{name: "moved twice", records: ordersOn(2, 0, moved, movedFrom(thisBroker, 15)), since: 12, want: spare},
		{name: "missed an unclean election", records: ordersOn(2, 5, moved), lastEpoch: 4, want: unclean},
		{name: "missed an unclean election in the first epoch", records: ordersOn(2, 1, moved), want: unclean},
		{name: "followed an unclean election", records: ordersOn(2, 5, moved), lastEpoch: 5, want: spare},
		{name: "nothing to lose in an unclean election", records: ordersOn(2, 5, moved), lastEpoch: -1, want: spare},
		{name: "disputed", records: ordersOn(2, 0, moved), disputed: true, want: disputed},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			img := imageOf(t, tt.records...)
			r := unassignedReplica{ordersKey, tt.since, func() int32 { return tt.lastEpoch }, tt.disputed}
			if got := dispositionsOf(img, thisBroker, []unassignedReplica{r})[0]; got != tt.want {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
		})
	}
}
