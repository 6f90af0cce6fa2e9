package replica

import (
	"fmt"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// departure is a replica that this broker has and that an image does not assign to it.
type departure struct {
	checkpointKey
	// since is a partition epoch at which the broker had this very replica. Only a later move can be about it.
	since int32
	// lastEpoch returns the leader epoch of its last record, or -1 if the other replicas are known to have all its records.
	lastEpoch func() int32
}

func (k checkpointKey) partitionKey() partitionKey { return partitionKey{k.id, k.partition} }

// reasonsToKeep decides the fate of replicas. For each it returns why it must be set aside, or "" if a recorded decision
// deletes it.
func reasonsToKeep(img *metadata.Image, self int32, leaving []departure) []string {
	found := newestTombstones(img, self, leaving)
	reasons := make([]string, len(leaving))
	for i, d := range leaving {
		t, recorded := found[tombstoneKey(img, d)]
		switch p := img.Partition(d.id, d.partition); {
		case !recorded:
			reasons[i] = fmt.Sprintf("the metadata %s, and records no deletion or move", whyStray(img, self, d.id, d.topic, d.partition))
		case t.Partition == metadata.WholeTopic:
		case t.PartitionEpoch <= d.since:
			reasons[i] = "the metadata records a move away from this broker, but the replica may be newer"
		case p != nil && p.UncleanEpoch > 0:
			if last := d.lastEpoch(); last >= 0 && last < p.UncleanEpoch {
				reasons[i] = "it was moved away after an election chose a replica that may lack its records"
			}
		}
	}
	return reasons
}

func tombstoneKey(img *metadata.Image, d departure) partitionKey {
	if _, exists := img.TopicByID(d.id); !exists {
		return partitionKey{d.id, metadata.WholeTopic}
	}
	return d.partitionKey()
}

// newestTombstones stops as soon as it has them all, so an ordinary deletion visits only its own.
func newestTombstones(img *metadata.Image, self int32, leaving []departure) map[partitionKey]metadata.TombstoneRecord {
	wanted, found := map[partitionKey]bool{}, map[partitionKey]metadata.TombstoneRecord{}
	for _, d := range leaving {
		wanted[tombstoneKey(img, d)] = true
	}
	for t := range img.Tombstones() {
		if len(wanted) == 0 {
			break
		}
		if key := (partitionKey{t.TopicID, t.Partition}); wanted[key] && (t.Partition == metadata.WholeTopic || t.Broker == self) {
			found[key] = t
			delete(wanted, key)
		}
	}
	return found
}
