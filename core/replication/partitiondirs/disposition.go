package partitiondirs

import (
	"fmt"

	"github.com/quorate/quorate/core/cluster/metadata"
)

// unassignedReplica is a replica that this broker has and that an image does not assign to it.
type unassignedReplica struct {
	Key
	// since is a partition epoch at which the broker had this very replica. Only a later move can be about it.
	since int32
	// lastEpoch returns the leader epoch of its last record, or -1 if the other replicas are known to have all its records.
	lastEpoch func() int32
	// disputed says that a leader may lack its acknowledged records.
	disputed bool
}

// A disposition is what becomes of an unassigned replica. The zero value deletes it at once.
type disposition struct {
	reason string // why it is set aside
	spare  bool   // it is deleted once a remaining replica is found intact; see quarantine.Spare
	epoch  int32  // the leader epoch up to which a spare has missed no unclean election
}

func (d disposition) keeps() bool { return d != disposition{} }

// dispositionsOf decides what becomes of replicas. Only a recorded decision deletes one.
func dispositionsOf(img *metadata.Image, self int32, unassigned []unassignedReplica) []disposition {
	found := newestTombstones(img, self, unassigned)
	dispositions := make([]disposition, len(unassigned))
	for i, r := range unassigned {
		t, recorded := found[tombstoneKey(img, r)]
		switch p := img.Partition(r.TopicID, r.Partition); {
		case !recorded:
			dispositions[i].reason = fmt.Sprintf("the metadata %s, and records no deletion or move", whyStray(img, self, r.TopicID, r.Topic, r.Partition))
		case t.Partition == metadata.WholeTopic:
		case t.PartitionEpoch <= r.since:
			dispositions[i].reason = "the metadata records a move away from this broker, but the replica may be newer"
		case p != nil && p.UncleanEpoch > 0 && r.endsBefore(p.UncleanEpoch):
			dispositions[i].reason = "it was moved away after an election chose a replica that may lack its records"
		case r.disputed:
			dispositions[i].reason = "it was moved away while the leader may have lacked acknowledged records"
		default:
			dispositions[i].spare = true
			if p != nil {
				dispositions[i].epoch = p.LeaderEpoch
			}
		}
	}
	return dispositions
}

func (r unassignedReplica) endsBefore(epoch int32) bool {
	last := r.lastEpoch()
	return last >= 0 && last < epoch
}

func tombstoneKey(img *metadata.Image, r unassignedReplica) PartitionID {
	if _, exists := img.TopicByID(r.TopicID); !exists {
		return PartitionID{r.TopicID, metadata.WholeTopic}
	}
	return r.id()
}

// newestTombstones stops as soon as it has them all, so an ordinary deletion visits only its own.
func newestTombstones(img *metadata.Image, self int32, unassigned []unassignedReplica) map[PartitionID]metadata.TombstoneRecord {
	wanted, found := map[PartitionID]bool{}, map[PartitionID]metadata.TombstoneRecord{}
	for _, r := range unassigned {
		wanted[tombstoneKey(img, r)] = true
	}
	for t := range img.Tombstones() {
		if len(wanted) == 0 {
			break
		}
		if key := (PartitionID{t.TopicID, t.Partition}); wanted[key] && (t.Partition == metadata.WholeTopic || t.Broker == self) {
			found[key] = t
			delete(wanted, key)
		}
	}
	return found
}
