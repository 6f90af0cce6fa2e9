package partitiondirs

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
)

// Retired is a replica that has lost its assignment and is out of use. Its log is still open.
type Retired struct {
	Key
	Log      *log.Log
	Assigned *metadata.Partition // from the last image that assigned it to this broker
	Disputed bool                // a leader may lack its acknowledged records

	LastEpoch     func() int32 // of its last record, or -1
	HighWatermark func() int64 // called after the log has been closed
	Fail          func(error)  // called if it cannot be evicted
}

func (r Retired) unassigned(img *metadata.Image, self int32) unassignedReplica {
	was := r.Assigned
	return unassignedReplica{r.Key, was.PartitionEpoch, func() int32 {
		now := img.Partition(r.TopicID, r.Partition)
		if now.UncleanEpoch == was.UncleanEpoch && (slices.Contains(was.ISR, self) || slices.Contains(was.Adding, self)) {
			return -1
		}
		return r.LastEpoch()
	}, r.Disputed}
}

// Evict closes the logs of replicas that img no longer assigns to this broker. It sets aside those that must be kept, renames
// the others, and returns their new paths for RemoveEvicted.
func (d *Dir) Evict(img *metadata.Image, retired []Retired) (gone []string) {
	unassigned := make([]unassignedReplica, len(retired))
	for i, r := range retired {
		unassigned[i] = r.unassigned(img, d.cfg.BrokerID)
	}
	for i, disposition := range dispositionsOf(img, d.cfg.BrokerID, unassigned) {
		r := retired[i]
		dirs, err := d.dirs.evict(r, disposition)
		gone = append(gone, dirs...)
		if err != nil {
			r.Fail(fmt.Errorf("remove %s: %w", r.origin(), err))
		}
	}
	return gone
}

// RemoveEvicted makes the renames of Evict durable, and only then has the directories deleted.
func (d *Dir) RemoveEvicted(gone []string) error {
	if err := d.cfg.FS.SyncDir(d.cfg.DataDir); err != nil {
		return fmt.Errorf("delete partitions: %w", err)
	}
	for _, dir := range gone {
		d.remover.Remove(dir)
	}
	return nil
}
