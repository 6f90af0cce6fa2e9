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
	// disputed says that a leader has lacked its committed records.
	disputed bool
}

func (k checkpointKey) partitionKey() partitionKey { return partitionKey{k.id, k.partition} }

// A fate is what becomes of a departure. The zero value deletes it at once.
type fate struct {
	reason string // why it is set aside
	spare  bool   // it is deleted once a remaining replica is found intact; see aside.Spare
	epoch  int32  // the leader epoch up to which a spare has missed no unclean election
}

func (f fate) keeps() bool { return f != fate{} }

// fatesOf decides the fate of replicas. Only a recorded decision deletes one.
func fatesOf(img *metadata.Image, self int32, leaving []departure) []fate {
	found := newestTombstones(img, self, leaving)
	fates := make([]fate, len(leaving))
	for i, d := range leaving {
		t, recorded := found[tombstoneKey(img, d)]
		switch p := img.Partition(d.id, d.partition); {
		case !recorded:
			fates[i].reason = fmt.Sprintf("the metadata %s, and records no deletion or move", whyStray(img, self, d.id, d.topic, d.partition))
		case t.Partition == metadata.WholeTopic:
		case t.PartitionEpoch <= d.since:
			fates[i].reason = "the metadata records a move away from this broker, but the replica may be newer"
		case p != nil && p.UncleanEpoch > 0 && d.endsBefore(p.UncleanEpoch):
			fates[i].reason = "it was moved away after an election chose a replica that may lack its records"
		case d.disputed:
			fates[i].reason = "it was moved away while the leader lacked committed records"
		case img.FeatureLevel >= metadata.DiskSafetyLevel: // older releases cannot vouch
			fates[i].spare = true
			if p != nil {
				fates[i].epoch = p.LeaderEpoch
			}
		}
	}
	return fates
}

func (d departure) endsBefore(epoch int32) bool {
	last := d.lastEpoch()
	return last >= 0 && last < epoch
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
