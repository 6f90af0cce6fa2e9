package restoreplan

import (
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol/record"
)

// settled is the part of a partition's history that no backend's log may change.
type settled struct {
	epochs []log.EpochMark
	end    int64
	// last is the copy's last batch. A backend with another one there has another history.
	last log.Sample
	// proofFrom is set for a copy that is set aside. It takes no batch from there on unless the backend has shown last, because
	// a tail that it shares with the kept copies would hide that they differ.
	proofFrom int64
}

// ReplayFilter returns what keeps a store that has gone back from writing its history to a node's partitions. That would
// replace acknowledged records, and give the wrong history a majority. It fails if the operator must choose a history.
func (c *Comparison) ReplayFilter(node int32) (func(partitiondirs.Sink) partitiondirs.Sink, error) {
	all, err := c.settledOn(node)
	if err != nil {
		return nil, err
	}
	return func(sink partitiondirs.Sink) partitiondirs.Sink {
		forked, proven := map[partitionID]bool{}, map[partitionID]bool{}
		return func(topic metadata.UUID, partition int32, batches []byte) error {
			id := partitionID{topic, partition}
			s, ok := all[id]
			if !ok {
				return sink(topic, partition, batches)
			}
			for b, err := range record.Split(batches) {
				if err != nil {
					return err
				}
				superseded, foreign := s.judge(b)
				same, other := s.compareLast(b)
				proven[id] = proven[id] || same
				unproven := s.proofFrom > 0 && b.LastOffset() >= s.proofFrom && !proven[id]
				forked[id] = forked[id] || foreign || other || unproven // later batches continue that history, even if their offsets fit
				if superseded || forked[id] {
					continue
				}
				if err := sink(topic, partition, b); err != nil {
					return err
				}
			}
			return nil
		}
	}, nil
}

// judge reports whether s has a later epoch in b's place, or whether b comes from a history that has left s.
func (s settled) judge(b record.Batch) (superseded, foreign bool) {
	base := b.BaseOffset()
	for _, m := range slices.Backward(s.epochs) {
		isFirst := log.Sample{Epoch: m.Epoch, Offset: m.Start}.IsIn(b) // after a deletion, it may begin before the mark
		if base >= s.end || m.Start > base && !isFirst {
			continue
		}
		if b.LeaderEpoch() != m.Epoch {
			return b.LeaderEpoch() < m.Epoch, b.LeaderEpoch() > m.Epoch
		}
		return false, isFirst && m.First.Differs(log.FingerprintOf(b))
	}
	return false, false
}

// compareLast reports whether b is known to be the copy's last batch, or to be another in its place.
func (s settled) compareLast(b record.Batch) (same, other bool) {
	if !s.last.Last || !s.last.IsIn(b) {
		return false, false
	}
	stored := s.last
	stored.Take(b)
	return stored.Matches(s.last), stored.Fingerprint.Differs(s.last.Fingerprint) || stored.Residue.Differs(s.last.Residue)
}

// settledOn returns what is settled of a node's partitions on plugins.
func (c *Comparison) settledOn(node int32) (map[partitionID]settled, error) {
	all := map[partitionID]settled{}
	img := c.kept.image
	if img == nil {
		return all, nil
	}
	copies := copiesIn(c.surveys, c.kept)
	// A node that was left out of a restore may have logs in a store that the kept history has left.
	for id, found := range copies {
		for _, own := range found {
			if own.node == node && !own.Aside && own.isEmptied() {
				all[id] = own.wholeHistory()
			}
		}
	}
	for topic := range img.Topics() {
		for n, p := range topic.Partitions {
			if !isOnPlugin(img, p) {
				continue
			}
			id := partitionID{topic.ID, int32(n)}
			t := contest{copies: candidates(copies[id], p.Replicas), present: p, kept: c.kept, chosen: c.chosen, onPlugin: true}
			v, err := t.decide()
			if err != nil {
				return nil, err
			}
			all[id] = t.settledOn(node, v)
		}
	}
	return all, nil
}

func (t contest) settledOn(node int32, v verdict) settled {
	at := slices.IndexFunc(t.copies, func(c nodeCopy) bool { return c.node == node })
	if at < 0 {
		return settled{}
	}
	own := t.copies[at]
	s := t.settledOffsets(own, v)
	s.last = own.sampleAt(own.lastOffset())
	if k, _ := compareHistories(own, v.best); v.setsAside(own) && (k == clash || k == unknown) {
		s.proofFrom = own.End
	}
	return s
}

func (t contest) settledOffsets(own nodeCopy, v verdict) settled {
	if t.distrustsStore(own, v) && !own.forksFrom(v.best) { // a loser may complete its own history, which is then set aside
		return v.best.wholeHistory()
	}
	if own.isEmptied() {
		return own.wholeHistory()
	}
	return settled{epochs: own.Epochs, end: t.heldByMajority(own)}
}

// distrustsStore reports whether the store may have another history than the kept one, and must not spread that to own.
func (t contest) distrustsStore(own nodeCopy, v verdict) bool {
	opposed := slices.ContainsFunc(t.copies, func(c nodeCopy) bool {
		k, _ := compareHistories(c, v.best)
		return v.setsAside(c) || k == clash || k != agree && c.LastEpoch > v.best.LastEpoch // a store prefers the later epoch
	})
	// A crash may have taken the other history from every copy, so that only the store and the metadata still show it.
	lost := t.kept.lostStore && !own.excluded
	// If only the minority's copies take the store's records, the plan can compare the two sides.
	isAhead := func(c nodeCopy) bool { return !t.kept.behind.has(c.node) }
	continuedAlone := !isAhead(own) && slices.ContainsFunc(t.copies, isAhead)
	return opposed || lost || continuedAlone
}

// wholeHistory settles all of c's offsets. An emptied copy shows only that none of them had an epoch after its latest. If it took
// the records after such an epoch, its start would seem to belong to their history, and would delete the earlier ones everywhere.
func (c nodeCopy) wholeHistory() settled {
	if latest := c.latestEpoch(); c.isEmptied() && latest >= 0 {
		return settled{epochs: []log.EpochMark{{Epoch: latest}}, end: c.End}
	}
	return settled{epochs: c.Epochs, end: c.End}
}

// heldByMajority returns the offset up to which most replicas have the records of c.
func (t contest) heldByMajority(c nodeCopy) int64 {
	var ends []int64
	for _, other := range t.where(func(other nodeCopy) bool { return other.node != c.node }) {
		_, shared := compareHistories(c, other)
		ends = append(ends, shared)
	}
	others := t.quorum() - 1
	if others == 0 || len(ends) < others {
		return 0
	}
	slices.Sort(ends)
	return ends[len(ends)-others]
}
