package restore

import (
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/logdir"
)

// LeaveLoglets returns the image for a recovery, with every partition on in-sync replicas. copies are those of the
// nodes that keep their data. The members of a loglet apply its entries at their own pace, so only the furthest of
// them are in sync afterwards. If none of these nodes kept up, the partition waits for a member that did.
func LeaveLoglets(img *metadata.Image, copies map[int32][]logdir.Copy) *metadata.Image {
	own := replicasIn(img, copies)
	return img.WithoutLoglets(func(topic metadata.UUID, n int32, p *metadata.Partition) []int32 {
		found := candidates(own[partitionID{topic, n}], p.Replicas)
		if mayBeBehind(found, p, nil) {
			return p.ISR
		}
		return complete(found, nil)
	})
}

// ChooseHistories returns an image without loglets in which each partition of a stopped loglet has had an unclean
// election. Its copies may differ at the same offsets and epochs, so only one of them is in sync, and the others set their
// suspect records aside. img must be ahead of the logs.
func ChooseHistories(img *metadata.Image, copies map[int32][]logdir.Copy) (*metadata.Image, error) {
	d := metadata.NewDelta(img)
	for id, own := range replicasIn(img, copies) {
		if !slices.ContainsFunc(own, func(c held) bool { return c.Suspect }) {
			continue
		}
		p := img.Partition(id.topic, id.partition)
		rec := metadata.PartitionChangeRecord{
			TopicID: id.topic, Partition: id.partition, Leader: new(metadata.NoLeader), ELR: &metadata.Eligible{},
			MinLeaderEpoch: p.LeaderEpoch + 1, Unclean: true, // followers need an unused epoch before it
		}
		if at := slices.IndexFunc(own, func(c held) bool { return slices.Contains(p.ISR, c.node) }); at >= 0 {
			rec.ISR = []int32{own[at].node}
		}
		if err := d.Replay(rec); err != nil {
			return nil, err
		}
	}
	return d.Snapshot(), nil
}

// PreferComplete returns an image without loglets in which only the most complete of the copies may lead. The image may
// be older than they are. A partition without a candidate among them waits for one, or for an unclean election.
func PreferComplete(img *metadata.Image, copies map[int32][]logdir.Copy) (*metadata.Image, error) {
	unseen := func(id int32) bool {
		_, seen := copies[id]
		return !seen
	}
	d := metadata.NewDelta(img)
	for id, own := range replicasIn(img, copies) {
		p := img.Partition(id.topic, id.partition)
		seen := slices.DeleteFunc(slices.Clone(p.Candidates()), unseen)
		isr := complete(candidates(own, p.Replicas), p)
		// If the copies confirm the metadata, an observer that was not named may be just as complete.
		if mayBeBehind(own, p, nil) || slices.Equal(slices.Sorted(slices.Values(seen)), slices.Sorted(slices.Values(isr))) {
			continue
		}
		rec := metadata.PartitionChangeRecord{TopicID: id.topic, Partition: id.partition, ISR: isr, Leader: new(metadata.NoLeader)}
		if len(p.ELR) > 0 {
			rec.ELR = &metadata.Eligible{}
		}
		if err := d.Replay(rec); err != nil {
			return nil, err
		}
	}
	return d.Snapshot(), nil
}

// WithoutDiscarded returns an image without loglets in which no election waits for nodes whose disks a recovery
// discards. A partition that has no other candidate keeps them, so that only an unclean election gives it a leader.
func WithoutDiscarded(img *metadata.Image, discarded []int32) (*metadata.Image, error) {
	remaining := func(ids []int32) []int32 {
		return slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return slices.Contains(discarded, id) })
	}
	d := metadata.NewDelta(img)
	for t := range img.Topics() {
		for n, p := range t.Partitions {
			isr, elr := remaining(p.ISR), remaining(p.ELR)
			if len(isr) == 0 { // an ISR is never empty
				isr, elr = elr, nil
			}
			if len(isr) == 0 || len(isr)+len(elr) == len(p.Candidates()) {
				continue
			}
			rec := metadata.PartitionChangeRecord{TopicID: t.ID, Partition: int32(n), ISR: isr, Leader: new(metadata.NoLeader)}
			if len(p.ELR) > 0 {
				rec.ELR = &metadata.Eligible{Replicas: elr}
			}
			if err := d.Replay(rec); err != nil {
				return nil, err
			}
		}
	}
	return d.Snapshot(), nil
}

// replicasIn returns the copies that img assigns to their nodes.
func replicasIn(img *metadata.Image, copies map[int32][]logdir.Copy) map[partitionID][]held {
	own := map[partitionID][]held{}
	for _, node := range slices.Sorted(maps.Keys(copies)) {
		for _, c := range copies[node] {
			if p := img.Partition(c.TopicID, c.Partition); p != nil && !c.Aside && slices.Contains(p.Replicas, node) {
				id := partitionID{c.TopicID, c.Partition}
				own[id] = append(own[id], held{node, c})
			}
		}
	}
	return own
}
