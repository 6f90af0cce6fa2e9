package restoreplan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/cluster/settings"
	"github.com/quorate/quorate/core/node/configs"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/log"
)

type partitionID struct {
	topic     metadata.UUID
	partition int32
}

// nodeCopy is a copy of a partition on a node.
type nodeCopy struct {
	node int32
	partitiondirs.Copy
	samples     []log.Sample
	incarnation string // of the node
	brokerEpoch int64  // of the node's metadata; see Position
	excluded    bool   // the node has followed a history that is set aside
	onPlugin    bool   // the node's own metadata has the partition there, so its log may have been in a store
	// metadataOnPlugin reports that the node's metadata log may have been in a store.
	metadataOnPlugin bool
	// overruled reports that the copy counts as another history, although nothing proves that; see weighUnproven and weighDeletions.
	overruled bool
	// side matters because a store that has gone back gives out leader epochs again. It is keptSide unless the kept history has
	// a replica that may lead.
	side side
	// lastKnown is the partition in the node's own metadata. It is set only where it must stand in for the copy's epochs; see
	// recallEpochs.
	lastKnown *metadata.Partition
}

func copiesIn(surveys []Survey, kept history) map[partitionID][]nodeCopy {
	copies := map[partitionID][]nodeCopy{}
	for _, s := range surveys {
		excluded, side := kept.excludes(s), kept.sideOf(s)
		brokerEpoch := cmp.Or(s.Log, &Position{}).BrokerEpoch
		for _, c := range s.Copies {
			id := partitionID{c.TopicID, c.Partition}
			own := nodeCopy{node: s.Node, Copy: c, samples: s.Samples[c.Dir], incarnation: s.Incarnation, brokerEpoch: brokerEpoch, excluded: excluded}
			own.onPlugin = kept.partitionOn(s.Node, id) != nil
			own.metadataOnPlugin = !s.Copied.IsZero() && !configs.IsBuiltIn(s.Backend)
			if side != keptSide && kept.hasCandidate(surveys, id) {
				own.side = side
			}
			copies[id] = append(copies[id], own)
		}
	}
	for id, all := range copies {
		recallEpochs(id, all, kept)
	}
	return copies
}

// recallEpochs sets lastKnown for the copies on a plugin that are empty and know no epoch, because they have started over, or an
// earlier release has closed them. They would pass for a continuation of any history, although the store may have gone back since.
// A start that most replicas have reached is the majority's, and needs no such evidence.
func recallEpochs(id partitionID, copies []nodeCopy, kept history) {
	for i, c := range copies {
		if !c.isEmptied() || c.MaxEpoch >= 0 {
			continue
		}
		known := kept.partitionOn(c.node, id)
		if known == nil {
			continue
		}
		reached := slices.DeleteFunc(slices.Clone(copies), func(other nodeCopy) bool { return other.Aside || other.Start < c.Start })
		if len(reached) < metadata.Majority(len(known.Replicas)) {
			copies[i].lastKnown = known
		}
	}
}

// location identifies a copy.
type location struct {
	node int32
	dir  string
}

// compareLogs orders copies as an election orders logs: by the last record's epoch, then by length.
func compareLogs(a, b nodeCopy) int {
	return cmp.Or(cmp.Compare(a.LastEpoch, b.LastEpoch), cmp.Compare(a.End, b.End))
}

// place assigns a partition to the nodes that have its records, and puts the complete copies into its ISR. The partition
// is on no loglet, and has no leader until one of those replicas has started.
func (p *Plan) place(t topic, n int32) (metadata.PartitionRecord, error) {
	saved, present := p.in.File.Partition(t.id, n), p.present().Partition(t.id, n)
	base := cmp.Or(present, saved, &metadata.Partition{})
	id := partitionID{t.id, n}
	contest := p.contestOf(id, base.Replicas)
	// Offsets and transactions refer to the records of other topics, so they must all come from the history that those keep.
	internal := settings.IsInternalTopic(t.name)
	contest.frozen = p.split && internal
	var barred []loser
	if internal && !t.requested {
		barred = contest.barOtherHistory()
	}
	v, err := contest.decide()
	if err != nil {
		return metadata.PartitionRecord{}, err
	}
	v.losers = append(v.losers, barred...)
	copies := slices.DeleteFunc(slices.Clone(contest.copies), v.setsAside)
	replicas := p.replicas(base.Replicas, copies, v.isr, present != nil)
	isr := slices.DeleteFunc(slices.Clone(v.isr), func(id int32) bool { return !slices.Contains(replicas, id) })
	for _, c := range copies {
		if slices.Contains(replicas, c.node) {
			p.used[location{c.node, c.Dir}] = true
		}
	}
	name := fmt.Sprintf("%s-%d", t.name, n)
	absent := slices.DeleteFunc(slices.Clone(replicas), p.takesPart)
	deleted, birth := p.Present != nil && present == nil, base.Birth
	behind := len(copies) > 0 && (mayBeBehind(contest.copies, present, absent) || contest.mayHaveLostLeader())
	overruled := slices.ContainsFunc(contest.copies, func(c nodeCopy) bool { return c.Start > v.best.End }) // see isAdrift
	minority := len(copies) > 0 && present != nil && present.OnLoglet() && len(contest.copies) < metadata.Majority(len(present.Replicas))
	if behind || overruled || minority || len(v.losers) > 0 {
		p.unclean = append(p.unclean, id)
	}
	p.noteLosers(name, isr, v.losers)
	if !p.isTiered(t, n) { // its logs start where their uploads end, and the metadata records its deletions
		p.noteDeletions(copies, isr, v)
		p.noteDoubts(name, contest, v)
	}
	switch {
	case behind:
		p.notes.behind = append(p.notes.behind, name)
	case len(copies) > 0:
	case len(absent) == len(replicas) || len(absent) > 0 && !deleted:
		isr = absent // an empty replica must not lead while one of these may have the records
		p.notes.offline = append(p.notes.offline, name)
	default:
		isr = slices.DeleteFunc(slices.Clone(replicas), func(id int32) bool { return !p.takesPart(id) })
		if len(barred) == 0 { // otherwise the report says where its records go
			p.notes.empty = append(p.notes.empty, name)
		}
		birth = p.birth // its offsets will be reused for other records
	}
	if saved != nil && !slices.Equal(slices.Sorted(slices.Values(saved.Replicas)), slices.Sorted(slices.Values(replicas))) {
		p.notes.moved = append(p.notes.moved, name)
	}
	if base.OnLoglet() && !deleted {
		p.notes.onBackend = append(p.notes.onBackend, name)
	}
	rec := metadata.PartitionRecord{
		TopicID: t.id, Partition: n, Replicas: replicas, ISR: isr, Leader: metadata.NoLeader,
		PartitionEpoch: base.PartitionEpoch, UncleanEpoch: base.UncleanEpoch, Birth: birth,
	}
	if slices.Equal(replicas, base.Replicas) {
		rec.Adding, rec.Removing = base.Adding, base.Removing
	}
	return rec, nil
}

func (v verdict) setsAside(c nodeCopy) bool {
	return slices.ContainsFunc(v.losers, func(l loser) bool { return l.whole && l.node == c.node })
}

// isSplit reports whether any partition loses records of a history that is set aside.
func (p *Plan) isSplit() bool {
	for t := range p.present().Topics() {
		for n, part := range t.Partitions {
			contest := p.contestOf(partitionID{t.ID, int32(n)}, part.Replicas)
			v, _ := contest.decide() // place reports the error
			if slices.ContainsFunc(v.losers, func(l loser) bool { return l.excluded }) {
				return true
			}
		}
	}
	return false
}

func (p *Plan) noteLosers(name string, isr []int32, losers []loser) {
	for _, l := range losers {
		d := Divergence{Partition: name, Kept: list(isr), Node: l.node, From: l.from, End: l.End}
		switch {
		case l.isEmptied():
		case l.overtaken:
			p.overtaken = append(p.overtaken, d)
		default:
			p.diverged = append(p.diverged, d)
		}
	}
}

func (p *Plan) isTiered(t topic, n int32) bool {
	return t.config[settings.RemoteStorage] == "true" || p.present().Tier(t.id, n) != nil || p.in.File.Tier(t.id, n) != nil
}

// noteDeletions finds the copies that would serve deleted records if they led. A follower adopts its leader's start.
func (p *Plan) noteDeletions(copies []nodeCopy, isr []int32, v verdict) {
	for _, c := range copies {
		if c.Start < v.start && slices.Contains(isr, c.node) {
			deletion := partitiondirs.Deletion{Copy: c.Copy, Before: v.start, Doubtful: c.Disputed || v.startIsUnproven}
			p.deletions[c.node] = append(p.deletions[c.node], deletion)
		}
	}
}

// noteDoubts finds the records that stay, although another history may have deleted them.
func (p *Plan) noteDoubts(name string, t contest, v verdict) {
	from := max(v.start, v.best.Start)
	for _, c := range t.copies {
		if end := t.mayHaveDeleted(c, v.best); end > from {
			p.doubts = append(p.doubts, DoubtfulDeletion{Partition: name, Node: c.node, From: from, End: end})
		}
	}
}

// mayBeBehind reports whether all copies may lack some acknowledged records. A node with an empty disk counts as lost,
// even if it takes part.
func mayBeBehind(copies []nodeCopy, present *metadata.Partition, absent []int32) bool {
	if present == nil {
		return len(absent) > 0
	}
	if present.OnLoglet() && len(copies) >= metadata.Majority(len(present.Replicas)) {
		return false
	}
	return !slices.ContainsFunc(copies, func(c nodeCopy) bool { return slices.Contains(present.Candidates(), c.node) })
}

// mayHaveLostLeader reports whether a partition on a plugin lacks a copy. If the plugin has failed, its log cannot
// complete the other copies, and only the last leader is sure to have every acknowledged record.
func (t contest) mayHaveLostLeader() bool {
	return t.onPlugin && len(t.copies) < len(t.present.Replicas)
}

// candidates returns at most one copy per node, the furthest first. Copies that were set aside or put
// there by hand count only if no replica has one in use.
func candidates(all []nodeCopy, replicas []int32) []nodeCopy {
	copies := slices.DeleteFunc(slices.Clone(all), func(c nodeCopy) bool { return c.Aside || !c.Own && !slices.Contains(replicas, c.node) })
	if len(copies) == 0 {
		copies = slices.Clone(all)
	}
	slices.SortStableFunc(copies, func(a, b nodeCopy) int { return compareLogs(b, a) })
	seen := map[int32]bool{}
	return slices.DeleteFunc(copies, func(c nodeCopy) bool {
		again := seen[c.node]
		seen[c.node] = true
		return again
	})
}

// complete returns the nodes whose copies have every acknowledged record. present may be nil or stale.
func complete(copies []nodeCopy, present *metadata.Partition) (isr []int32) {
	if len(copies) == 0 {
		return nil
	}
	best := mostComplete(copies, present)
	for _, c := range copies {
		if compareLogs(c, best) == 0 {
			isr = append(isr, c.node)
		}
	}
	return isr
}

// mostComplete returns the best of the copies of one history, of which there must be one.
func mostComplete(copies []nodeCopy, present *metadata.Partition) nodeCopy {
	var committed int64
	for _, c := range copies {
		committed = max(committed, min(c.Committed, c.End))
	}
	// Retention may have left the best copy without records, and so without an epoch. The start of another history means nothing.
	all := copies
	copies = slices.DeleteFunc(slices.Clone(all), func(c nodeCopy) bool {
		return slices.ContainsFunc(all, func(other nodeCopy) bool { return c.End < min(other.Start, other.End) && !c.forksFrom(other) })
	})
	best := copies[0]
	// Prefer an emptied copy that has seen the latest epoch: the records beyond its end come from a deposed leader.
	if latest := slices.MaxFunc(copies, func(a, b nodeCopy) int { return cmp.Compare(a.MaxEpoch, b.MaxEpoch) }); latest.LastEpoch < 0 && latest.End > 0 && latest.End >= committed && latest.End < best.End {
		best = latest
	}
	// A deposed leader's unacknowledged records may have a later epoch than the records that its successor
	// acknowledged at the same offsets. Only the ISR and the ELR tell those apart. A loglet's leader has every
	// committed record before it appends, whereas a member in sync may have yet to apply them.
	if present != nil && !present.OnLoglet() && best.LastEpoch < present.LeaderEpoch {
		at := slices.IndexFunc(copies, func(c nodeCopy) bool { return slices.Contains(present.Candidates(), c.node) })
		if at >= 0 && copies[at].LastEpoch < best.LastEpoch && copies[at].End >= committed && copies[at].Own {
			best = copies[at]
		}
	}
	return best
}

// replicas adjusts an assignment to the copies and to the brokers that exist. If current is set, the
// assignment comes from the present metadata, and other copies are needed only if they are ahead of it.
func (p *Plan) replicas(base []int32, copies []nodeCopy, isr []int32, current bool) []int32 {
	replicas := slices.Clone(base)
	vacant := func(id int32) bool {
		_, exists := p.brokers[id]
		return !exists || p.takesPart(id) && !slices.ContainsFunc(copies, func(c nodeCopy) bool { return c.node == id })
	}
	enough := current && slices.ContainsFunc(isr, func(id int32) bool { return slices.Contains(base, id) })
	for _, c := range copies {
		if enough || slices.Contains(replicas, c.node) {
			continue
		}
		if at := slices.IndexFunc(replicas, vacant); at >= 0 {
			replicas[at] = c.node
		} else {
			replicas = append(replicas, c.node)
		}
	}
	want := max(1, len(replicas))
	replicas = slices.DeleteFunc(replicas, func(id int32) bool {
		_, exists := p.brokers[id]
		return !exists
	})
	for i := range p.in.Surveys {
		node := p.in.Surveys[(p.substitutes+i)%len(p.in.Surveys)].Node
		if len(replicas) < want && !slices.Contains(replicas, node) {
			replicas = append(replicas, node)
		}
	}
	p.substitutes++
	return replicas
}
