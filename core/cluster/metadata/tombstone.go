package metadata

import (
	"fmt"
	"iter"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata/metadatapb"
)

// WholeTopic is the partition in the tombstone of a deleted topic.
const WholeTopic int32 = -1

// keptTombstones is how many tombstones an image keeps at least; it keeps at most twice as many. Every node must use the
// same number, or their images would differ.
const keptTombstones = 1 << 15

// TombstoneRecord is the trace of a decision to delete records: a topic was deleted, or a partition was taken from a
// broker. Without one, a broker cannot tell that decision from metadata that has gone back. Replay derives tombstones from
// the other records, so this one occurs in snapshots only.
type TombstoneRecord struct {
	TopicID   UUID
	Partition int32 // or WholeTopic, in which case the other fields are zero
	Broker    int32
	// PartitionEpoch is the first without the broker. The tombstone says nothing about a replica that it got later.
	PartitionEpoch int32
}

func (TombstoneRecord) isRecord() {}

// tombstones is an immutable list, newest first. Images share its tail.
type tombstones struct {
	newest TombstoneRecord
	length int32
	older  *tombstones
}

func (l *tombstones) with(t TombstoneRecord) *tombstones {
	if l == nil {
		return &tombstones{newest: t, length: 1}
	}
	if l.length < 2*keptTombstones {
		return &tombstones{newest: t, length: l.length + 1, older: l}
	}
	var shorter *tombstones
	for _, kept := range slices.Backward(slices.Collect(l.all)[:keptTombstones]) {
		shorter = shorter.with(kept)
	}
	return shorter.with(t)
}

func (l *tombstones) all(yield func(TombstoneRecord) bool) {
	for l != nil && yield(l.newest) {
		l = l.older
	}
}

// Tombstones yields the most recent tombstones, newest first. Of those from before tombstoneLevel, it has only the ones
// whose records this process has replayed.
func (i *Image) Tombstones() iter.Seq[TombstoneRecord] {
	return func(yield func(TombstoneRecord) bool) {
		for _, list := range []*tombstones{i.tombstones, i.witnessed} {
			for t := range list.all {
				if !yield(t) {
					return
				}
			}
		}
	}
}

// MovedOff returns the existing partitions that moves have taken from a broker, by topic. A partition may be repeated.
// complete is false if some tombstones may have been dropped, or never kept.
func (i *Image) MovedOff(broker int32) (partitions map[string][]int32, complete bool) {
	partitions = map[string][]int32{}
	for t := range i.Tombstones() {
		if topic, exists := i.TopicByID(t.TopicID); exists && t.Partition != WholeTopic && t.Broker == broker {
			partitions[topic.Name] = append(partitions[topic.Name], t.Partition)
		}
	}
	return partitions, i.hasAllTombstones()
}

func (i *Image) hasAllTombstones() bool {
	return i.FeatureLevel >= tombstoneLevel && (i.tombstones == nil || i.tombstones.length < keptTombstones)
}

// TopicDeleted reports whether a topic is known to have been deleted. It searches the tombstones, newest first.
func (i *Image) TopicDeleted(id UUID) bool {
	if _, exists := i.TopicByID(id); exists {
		return false
	}
	for t := range i.Tombstones() {
		if t.TopicID == id && t.Partition == WholeTopic {
			return true
		}
	}
	return false
}

func (d *Delta) addTombstone(t TombstoneRecord) {
	if d.next.FeatureLevel < tombstoneLevel {
		d.next.witnessed = d.next.witnessed.with(t)
	} else {
		d.next.tombstones = d.next.tombstones.with(t)
	}
}

// buryReplicas adds a tombstone for each replica that a change removes.
func (d *Delta) buryReplicas(rec PartitionChangeRecord, before, after *Partition) {
	for _, id := range before.Replicas {
		if !slices.Contains(after.Replicas, id) {
			d.addTombstone(TombstoneRecord{TopicID: rec.TopicID, Partition: rec.Partition, Broker: id, PartitionEpoch: after.PartitionEpoch})
		}
	}
}

func (d *Delta) replayTombstone(rec TombstoneRecord) error {
	if rec.Partition < WholeTopic || rec.Broker < 0 || rec.PartitionEpoch < 0 {
		return fmt.Errorf("replay tombstone: %+v has a negative number", rec)
	}
	d.addTombstone(rec)
	return nil
}

func (i *Image) appendTombstones(records []Record) []Record {
	for _, t := range slices.Backward(slices.Collect(i.tombstones.all)) {
		records = append(records, t)
	}
	return records
}

func encodeTombstone(rec TombstoneRecord) *metadatapb.Record {
	return &metadatapb.Record{Kind: &metadatapb.Record_Tombstone{Tombstone: &metadatapb.Tombstone{
		TopicId: rec.TopicID[:], Partition: rec.Partition, Broker: rec.Broker, PartitionEpoch: rec.PartitionEpoch,
	}}}
}

func decodeTombstone(t *metadatapb.Tombstone) (Record, error) {
	id, err := decodeUUID(t.GetTopicId())
	return TombstoneRecord{TopicID: id, Partition: t.GetPartition(), Broker: t.GetBroker(), PartitionEpoch: t.GetPartitionEpoch()}, err
}
