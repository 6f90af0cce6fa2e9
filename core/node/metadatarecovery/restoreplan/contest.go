package restoreplan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/humanize"
	"github.com/quorate/quorate/core/node/configs"
)

// contest chooses among the copies of one partition.
type contest struct {
	copies  []nodeCopy          // see candidates
	present *metadata.Partition // may be nil
	kept    history
	chosen  preference
	// onPlugin reports that the partition's log may be in a store, which can go back.
	onPlugin bool
	// frozen keeps the partition from taking any record of another history, even one that only continues it.
	frozen bool
}

// verdict is the outcome of a contest.
type verdict struct {
	best   nodeCopy
	isr    []int32 // the nodes whose copies equal it
	start  int64   // the records before it were deleted
	losers []loser
	// startIsUnproven reports that a copy which has deleted records may have had others than best.
	startIsUnproven bool
}

// loser is a copy with records that may have been acknowledged, and that the partition will not have. It may have deleted them.
type loser struct {
	nodeCopy
	from int64 // the first of those records, or an earlier offset
	// whole reports that the restore sets the directory aside, because a follower or an election could mistake its records for
	// the partition's. Otherwise the replica sets them aside when it begins to follow.
	whole bool
	// overtaken reports that the kept copy has deleted or compacted its last records, and that nothing shows another history.
	overtaken bool
}

func (p *Plan) contestOf(id partitionID, replicas []int32) contest {
	c := contest{copies: candidates(p.copies[id], replicas), present: p.present().Partition(id.topic, id.partition), kept: p.history, chosen: p.in.History}
	c.onPlugin = isOnPlugin(p.present(), c.present)
	return c
}

func isOnPlugin(img *metadata.Image, p *metadata.Partition) bool {
	if p == nil || !p.OnLoglet() {
		return false
	}
	l, ok := img.Loglet(p.Slot.Loglet)
	return ok && !configs.IsBuiltIn(l.Backend)
}

// isCandidate reports whether the kept history would let a copy lead.
func (t contest) isCandidate(c nodeCopy) bool {
	return t.present != nil && !c.excluded && slices.Contains(t.present.Candidates(), c.node)
}

// isOutside reports whether the kept history continues without a copy: its node has followed another, it has missed an unclean
// election, or it is overruled.
func (t contest) isOutside(c nodeCopy) bool {
	missedElection := t.present != nil && c.LastEpoch >= 0 && c.LastEpoch < t.present.UncleanEpoch && !t.isCandidate(c)
	return c.excluded || missedElection || c.overruled
}

// isAdrift reports whether a copy has deleted all its records up to an offset that no replica which may lead has reached. It
// has then written in another history, of which no leader epoch is left.
func (t contest) isAdrift(c nodeCopy) bool {
	leaders := t.where(t.isCandidate)
	reached := slices.ContainsFunc(leaders, func(l nodeCopy) bool { return l.End >= c.End })
	return c.Start >= c.End && len(leaders) > 0 && !reached
}

func (t contest) isInside(c nodeCopy) bool { return !t.isOutside(c) && !t.isAdrift(c) }

// apart reports whether two copies may have had different leaders at the same time.
func (t contest) apart(a, b nodeCopy) bool {
	return t.isOutside(a) || t.isOutside(b) || a.incarnation != b.incarnation
}

func (t contest) where(match func(nodeCopy) bool) []nodeCopy {
	return slices.DeleteFunc(slices.Clone(t.copies), func(c nodeCopy) bool { return !match(c) })
}

// barOtherHistory removes the copies of another history that would win because the kept history has none, and returns those
// that are in use. The others were set aside by an earlier restore, which has recorded an unclean election.
func (t *contest) barOtherHistory() (barred []loser) {
	unopposed := t.frozen && !slices.ContainsFunc(t.copies, t.isInside)
	var rest []nodeCopy
	for _, c := range t.copies {
		foreign := unopposed && c.excluded
		overruled := c.Aside && t.present != nil && c.LastEpoch < t.present.UncleanEpoch
		switch {
		case c.Start >= c.End, !foreign && !overruled:
			rest = append(rest, c)
		case !c.Aside:
			barred = append(barred, loser{nodeCopy: c, from: c.Start, whole: true})
		}
	}
	t.copies = rest
	return barred
}

// decide returns an error if only the operator can choose.
func (t *contest) decide() (verdict, error) {
	if len(t.copies) == 0 {
		return verdict{}, nil
	}
	best, err := t.bestInside()
	if err != nil {
		return verdict{}, err
	}
	if best, err = t.weighUnproven(best); err != nil {
		return verdict{}, err
	}
	for _, c := range t.where(t.isOutside) {
		if !c.overruled && t.replaces(c, best) {
			best = c
		}
	}
	t.weighDeletions(best)
	v := verdict{best: best}
	for _, c := range t.copies {
		k, shared := compareHistories(c, best)
		start := t.deletedBy(c, best)
		v.start = max(v.start, start)
		v.startIsUnproven = v.startIsUnproven || start > best.Start && t.isUnproven(c, best)
		switch {
		case compareLogs(c, best) == 0 && !k.forked():
			v.isr = append(v.isr, c.node)
		case t.loses(c, best):
			// A repeated restore no longer sees whose history a copy is, and could take an unrelated one for a continuation.
			mayReturn := k == unknown && (t.frozen || c.Start >= best.End)
			passesForPrefix := k == agree || k == unknown && max(c.Start, best.Start) < min(c.End, best.End)
			whole := k == clash || passesForPrefix || c.LastEpoch == best.LastEpoch || mayReturn || c.overruled
			overtaken := k == unknown && c.End <= best.End && !t.apart(c, best)
			v.losers = append(v.losers, loser{nodeCopy: c, from: max(shared, c.Start), whole: whole || c.wouldUnseat(best), overtaken: overtaken})
		case c.isEmptied() && (c.overruled || c.wouldUnseat(best)):
			v.losers = append(v.losers, loser{nodeCopy: c, from: c.End, whole: true})
		}
	}
	return v, nil
}

// bestInside returns the best copy that the kept history has.
func (t contest) bestInside() (nodeCopy, error) {
	inside := t.where(t.isInside)
	if len(inside) == 0 {
		return mostComplete(t.copies, nil), nil
	}
	best := mostComplete(inside, t.present)
	rivals := slices.DeleteFunc(inside, func(c nodeCopy) bool { return !t.rivals(c, best) })
	// There may be more than two sides, and the operator's first choice must be met first.
	slices.SortStableFunc(rivals, func(a, b nodeCopy) int {
		return cmp.Compare(t.chosen.rank(t.siding(a, best)), t.chosen.rank(t.siding(b, best)))
	})
	for _, rival := range rivals {
		k, shared := compareHistories(rival, best)
		ours, theirs := t.siding(best, rival), t.siding(rival, best)
		switch {
		case t.chosen.favors(ours, theirs):
		case t.chosen.favors(theirs, ours), len(theirs) >= t.quorum():
			return rival, nil
		case rival.Suspect || best.Suspect: // ChooseHistories settles the copies of a stopped loglet
		case len(ours) < t.quorum() && (k == clash || rival.committed() > shared || t.kept.isUnconfirmed()):
			return best, fmt.Errorf("%w: nodes %s and nodes %s have different records in %s from offset %d on, and neither is a majority; %s",
				ErrTwoHistories, humanize.IDs(ours), humanize.IDs(theirs), best.Name(), shared, howToChoose)
		}
	}
	return best, nil
}

// rivals reports whether c has another history than best, and may have the better claim. A later epoch has been elected over the
// earlier ones, unless the partition's log or the metadata's had gone back.
func (t contest) rivals(c, best nodeCopy) bool {
	k, _ := compareHistories(c, best)
	return k == clash || (k == differ && (t.onPlugin || t.kept.isUnconfirmed()))
}

// siding returns the nodes whose copies have records of a's history that b lacks.
func (t contest) siding(a, b nodeCopy) []int32 {
	return nodesOf(t.where(func(c nodeCopy) bool {
		containsA := c.End >= a.End && c.continues(a) && a.forksFrom(b) // it may have deleted what would show the fork
		return c.forksFrom(b) && !c.forksFrom(a) || containsA
	}))
}

func (t contest) quorum() int {
	if t.present == nil {
		return metadata.Majority(len(t.copies))
	}
	return metadata.Majority(len(t.present.Replicas))
}

// replaces reports whether a copy from outside is better than the best so far.
func (t contest) replaces(c, best nodeCopy) bool {
	served := slices.ContainsFunc(t.copies, t.isCandidate) // otherwise the kept history has only waited for the partition
	k, _ := compareHistories(c, best)
	switch {
	case t.frozen && c.excluded && !best.excluded:
		return false
	case k.forked():
		firm := served && (t.kept.firm || !c.excluded)
		return !firm && c.LastEpoch > best.LastEpoch
	case k == unknown && served && t.kept.firm && c.excluded: // it may have forked in the records that it has deleted
		return false
	case k == unknown && served && c.Start >= c.End: // it has no record to add, and nothing shows whose it has deleted
		return false
	case k == unknown && best.End > 0 && best.LastEpoch < 0: // it may have had other records, and deleted them
		revives := served && c.Start < best.End
		return c.End > best.End && best.MaxEpoch <= c.LastEpoch && !revives
	}
	return c.End > best.End
}

// loses reports whether c has records that best lacks, and that may have been acknowledged.
func (t contest) loses(c, best nodeCopy) bool {
	k, shared := compareHistories(c, best)
	switch {
	case c.Start >= c.End:
		return false
	case k == agree:
		return t.apart(c, best) && c.End > best.End
	case k == unknown: // best may have had other records at those offsets, and deleted them
		return t.isOutside(c) || t.onPlugin || c.metadataOnPlugin || c.Disputed
	case t.apart(c, best):
		return true
	case c.Suspect || best.Suspect:
		return false
	}
	// Otherwise it is the tail of a deposed leader. What a store has lost looks the same.
	return k == clash || t.onPlugin || t.kept.isUnconfirmed() || c.Disputed || c.Committed > shared || len(t.siding(c, best)) > 1
}

// deletedBy returns the offset before which c shows that best's records were deleted.
func (t contest) deletedBy(c, best nodeCopy) int64 {
	// A crash can leave a follower empty at any offset while it starts over, but only outside the ISR.
	inSync := t.isCandidate(c) && slices.Contains(t.present.ISR, c.node)
	// Copies that come back together were replicas when they were set aside. They say nothing about one from a backup.
	comesBack := func(other nodeCopy) bool { return other.Aside && best.Aside }
	wasReplica := c.Own || comesBack(c)
	// A replica that was killed before its first checkpoint is not known as the node's own.
	sameStart := t.where(func(other nodeCopy) bool { return (other.Whole || comesBack(other)) && other.Start == c.Start })
	if !inSync && (!wasReplica || c.Start >= c.End) && len(sameStart) < max(2, t.quorum()) {
		return 0
	}
	k, shared := compareHistories(c, best)
	if k.forked() || t.apart(c, best) { // it may have deleted other records at the same offsets
		return min(c.Start, shared)
	}
	return min(c.Start, best.End)
}

// mayHaveDeleted returns the offset before which c, in another history, may have deleted records of best. It is 0 if their logs
// show where they part. Otherwise c has deleted that evidence too, and may have had other records at any of those offsets.
func (t contest) mayHaveDeleted(c, best nodeCopy) int64 {
	k, shared := compareHistories(c, best)
	otherHistory := k.forked() || t.apart(c, best)
	if !otherHistory || shared > 0 {
		return 0
	}
	latest := c.latestEpoch() // of the deleted records, or negative if that is unknown
	if len(c.Epochs) > 0 {
		latest = c.Epochs[0].Epoch
	}
	end := min(c.Start, best.End)
	for _, m := range best.Epochs {
		if latest >= 0 && m.Epoch > latest {
			return min(end, m.Start)
		}
	}
	return end
}
