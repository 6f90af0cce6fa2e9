package restoreplan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/replication/partitiondirs"
)

// LeaveLoglets moves every partition from its loglet to in-sync replicas, for a recovery. copies lists the partitions of
// each node that keeps its data. The members of a loglet apply its entries at their own pace, so only the furthest
// copies form the new ISR. If all of these nodes may be behind, the partition waits for a member that was in sync.
func LeaveLoglets(img *metadata.Image, copies map[int32][]partitiondirs.Copy) *metadata.Image {
	own := replicasIn(img, copies)
	return img.WithoutLoglets(func(topic metadata.UUID, n int32, p *metadata.Partition) []int32 {
		found := candidates(own[partitionID{topic, n}], p.Replicas)
		if mayBeBehind(found, p, nil) {
			return p.ISR
		}
		return complete(found, nil)
	})
}

// ChooseHistories picks one copy of each partition whose loglet had stopped, because those copies may differ at the same
// offsets and epochs. It records an unclean election, so the other replicas set their suspect records aside.
// img must have no loglets, and must be ahead of the logs (metadata.Image.AheadOfLogs).
func ChooseHistories(img *metadata.Image, copies map[int32][]partitiondirs.Copy) (*metadata.Image, error) {
	d := metadata.NewDelta(img)
	for id, own := range replicasIn(img, copies) {
		if !slices.ContainsFunc(own, func(c nodeCopy) bool { return c.Suspect }) {
			continue
		}
		p := img.Partition(id.topic, id.partition)
		rec := uncleanElection(id, p)
		if at := slices.IndexFunc(own, func(c nodeCopy) bool { return slices.Contains(p.ISR, c.node) }); at >= 0 {
			rec.ISR = []int32{own[at].node}
		}
		if err := d.Replay(rec); err != nil {
			return nil, err
		}
	}
	return d.Snapshot(), nil
}

// RecordLosses records an unclean election in each partition that continues without a discarded replica, which may have had
// records that groups have read. It skips a partition that waits for a leader, or whose unseen replicas may turn out to be more
// complete. img must have no loglets, and must be ahead of the logs.
func RecordLosses(img *metadata.Image, copies map[int32][]partitiondirs.Copy, discarded []int32) (*metadata.Image, error) {
	isDiscarded := func(id int32) bool { return slices.Contains(discarded, id) }
	isUnseen := func(id int32) bool {
		_, seen := copies[id]
		return !seen && !isDiscarded(id)
	}
	d := metadata.NewDelta(img)
	for id := range replicasIn(img, copies) {
		p := img.Partition(id.topic, id.partition)
		waits := slices.ContainsFunc(p.ISR, isDiscarded)
		if waits || !slices.ContainsFunc(p.Replicas, isDiscarded) || slices.ContainsFunc(p.Replicas, isUnseen) {
			continue
		}
		rec := uncleanElection(id, p)
		rec.ELR = nil // the eligible replicas have lost nothing
		if err := d.Replay(rec); err != nil {
			return nil, err
		}
	}
	return d.Snapshot(), nil
}

// withUncleanElections lets the ISRs of partitions lead whatever their other replicas know to be committed. Those then set
// aside what they truncate. img must be ahead of the logs.
func withUncleanElections(img *metadata.Image, ids []partitionID) (*metadata.Image, error) {
	d := metadata.NewDelta(img)
	for _, id := range ids {
		if err := d.Replay(uncleanElection(id, img.Partition(id.topic, id.partition))); err != nil {
			return nil, err
		}
	}
	return d.Snapshot(), nil
}

func uncleanElection(id partitionID, p *metadata.Partition) metadata.PartitionChangeRecord {
	return metadata.PartitionChangeRecord{
		TopicID: id.topic, Partition: id.partition, Leader: new(metadata.NoLeader), ELR: &metadata.Eligible{},
		MinLeaderEpoch: p.LeaderEpoch + 1, Unclean: true, // followers need an unused epoch before it
	}
}

// PreferComplete lets only the most complete copies of each partition lead, because img may be older than they are. If no
// copy is on a leader candidate, the partition waits for one, or for an unclean election. img must have no loglets.
func PreferComplete(img *metadata.Image, copies map[int32][]partitiondirs.Copy) (*metadata.Image, error) {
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

// WithoutDiscarded removes the nodes whose disks a recovery discards from every ISR and ELR, so that no election waits for
// them. A partition that has no other candidate keeps them, so that only an unclean election gives it a leader.
// img must have no loglets.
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

// MissedDeletions returns the copies on a node that still have records which another node's copy shows to be deleted, for a
// recovery. copies may include nodes that do not keep their data.
func MissedDeletions(img *metadata.Image, node int32, copies map[int32][]partitiondirs.Copy) (deletions []partitiondirs.Deletion) {
	all := replicasIn(img, copies)
	for _, own := range copies[node] {
		id := partitionID{own.TopicID, own.Partition}
		config := img.Config(metadata.ConfigResource{Type: metadata.TopicResource, Name: own.Topic})
		tiered := config[settings.RemoteStorage] == "true" || img.Tier(id.topic, id.partition) != nil // see Plan.place
		if own.Aside || tiered {
			continue
		}
		t, start := contest{present: img.Partition(id.topic, id.partition)}, own.Start
		for _, c := range all[id] {
			start = max(start, t.deletedBy(c, nodeCopy{node: node, Copy: own}))
		}
		if start > own.Start {
			deletions = append(deletions, partitiondirs.Deletion{Copy: own, Before: start})
		}
	}
	return deletions
}

// PreferTrimmed keeps the copies that would serve deleted records from leading, wherever another copy has all their other
// records. missed has the [MissedDeletions] of the nodes whose disks a recovery cannot change. img comes from [PreferComplete].
func PreferTrimmed(img *metadata.Image, copies map[int32][]partitiondirs.Copy, missed map[int32][]partitiondirs.Deletion) (*metadata.Image, error) {
	revived := map[partitionID]revivals{}
	for node, deletions := range missed {
		for _, m := range deletions {
			id := partitionID{m.TopicID, m.Partition}
			if revived[id] == nil {
				revived[id] = revivals{}
			}
			revived[id][node] = m.Before - m.Start
		}
	}
	d := metadata.NewDelta(img)
	for id, own := range replicasIn(img, copies) {
		p := img.Partition(id.topic, id.partition)
		isr, elr := revived[id].substitute(p.ISR, own), revived[id].substitute(p.ELR, own)
		if slices.Equal(isr, p.ISR) && slices.Equal(elr, p.ELR) {
			continue
		}
		rec := metadata.PartitionChangeRecord{TopicID: id.topic, Partition: id.partition, ISR: isr, Leader: new(metadata.NoLeader)}
		if len(p.ELR) > 0 {
			rec.ELR = &metadata.Eligible{Replicas: slices.DeleteFunc(elr, func(node int32) bool { return slices.Contains(isr, node) })}
		}
		if err := d.Replay(rec); err != nil {
			return nil, err
		}
	}
	return d.Snapshot(), nil
}

// Revived names the copies in missed that may lead, and so would serve deleted records. If no node in copies is a leader
// candidate, an unclean election may choose any of them. img is the outcome of the recovery.
func Revived(img *metadata.Image, copies map[int32][]partitiondirs.Copy, missed map[int32][]partitiondirs.Deletion) (names []string) {
	remains := func(node int32) bool {
		_, found := copies[node]
		return found
	}
	for node, deletions := range missed {
		for _, m := range deletions {
			p := img.Partition(m.TopicID, m.Partition)
			electable := p.Candidates()
			if !slices.ContainsFunc(electable, remains) {
				electable = p.Replicas
			}
			if slices.Contains(electable, node) {
				names = append(names, fmt.Sprintf("%s on node %d", m.Name(), node))
			}
		}
	}
	slices.Sort(names)
	return names
}

// revivals has, by node, how many deleted offsets its copy of a partition would serve.
type revivals map[int32]int64

// substitute returns nodes, with each replaced by a node that has the same live records and the fewest deleted ones.
func (r revivals) substitute(nodes []int32, copies []nodeCopy) (result []int32) {
	for _, node := range nodes {
		if at := slices.IndexFunc(copies, func(c nodeCopy) bool { return c.node == node }); at >= 0 {
			node = r.bestLike(copies[at], copies).node
		}
		if !slices.Contains(result, node) {
			result = append(result, node)
		}
	}
	return result
}

func (r revivals) bestLike(own nodeCopy, copies []nodeCopy) nodeCopy {
	allDeleted := own.Start+r[own.node] >= own.End
	best := own
	for _, c := range copies {
		emptied := allDeleted && c.Start == own.End && c.End == own.End // it has no epoch left to compare
		if (emptied || compareLogs(c, own) == 0) && r[c.node] < r[best.node] {
			best = c
		}
	}
	return best
}

// replicasIn returns the copies that img assigns to their nodes.
func replicasIn(img *metadata.Image, copies map[int32][]partitiondirs.Copy) map[partitionID][]nodeCopy {
	own := map[partitionID][]nodeCopy{}
	for _, node := range slices.Sorted(maps.Keys(copies)) {
		for _, c := range copies[node] {
			if p := img.Partition(c.TopicID, c.Partition); p != nil && !c.Aside && slices.Contains(p.Replicas, node) {
				id := partitionID{c.TopicID, c.Partition}
				own[id] = append(own[id], nodeCopy{node: node, Copy: c})
			}
		}
	}
	return own
}
