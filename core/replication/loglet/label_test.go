package loglet

import (
	"log/slog"
	"testing"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/aside"
	"github.com/quorate/quorate/core/storage/disk"
	"github.com/quorate/quorate/protocol/record"
)

// missJoin lets a third partition join and get a record while the broker's metadata is stalled. The broker's next image
// shows that all partitions have left, and that the loglet is removed.
func (b *broker) missJoin(unclean bool) {
	l := b.loglet()
	b.record(metadata.PartitionRecord{
		TopicID: theTopic, Partition: 2, Replicas: l.Brokers(), ISR: l.InSync, Leader: l.Leader,
		Slot: &metadata.Slot{Loglet: theLoglet, Stage: metadata.Joining},
	})
	b.commit(op{kind: opAppend, slot: 3, data: record.NewPlaceholder(5, 0, 7)})
	leave := func(partition int32, unclean bool) metadata.Record {
		return metadata.PartitionChangeRecord{TopicID: theTopic, Partition: partition, Slot: &metadata.Slot{}, MinLeaderEpoch: 2000, Unclean: unclean}
	}
	b.record(
		metadata.PartitionChangeRecord{TopicID: theTopic, Partition: 2, Slot: &metadata.Slot{Loglet: theLoglet, Stage: metadata.Carried, Number: 3}},
		leave(0, false), leave(1, false), leave(2, unclean), metadata.RemoveLogletRecord{ID: theLoglet},
	)
}

// Invariant 6.
func TestMissedJoinKeepsALog(t *testing.T) {
	for unclean, want := range map[bool]string{false: "discard", true: "set aside"} {
		ledBy(t, 2, func(b *broker) {
			b.fail(want, errBroken)
			b.missJoin(unclean)
			b.want("disk", want)
			b.stop()
			b.fail(want, nil)
			b.start()
			b.want("disk", want)
		})
	}
}

func TestMissedJoinKeepsALogInItsStore(t *testing.T) {
	for unclean, want := range map[bool][]string{false: {"destroy 2"}, true: nil} {
		onBroker(t, func(b *broker) {
			b.aside = aside.New(disk.OS{}, b.TempDir(), slog.New(slog.DiscardHandler))
			b.startUnder(2) // which has to set the record aside
			b.missJoin(unclean)
			b.pass(3 * savePause)
			b.want("disk", want...)
		})
	}
}
