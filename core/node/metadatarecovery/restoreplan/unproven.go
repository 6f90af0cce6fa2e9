package restoreplan

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/humanize"
)

// This file decides between copies whose common records a deletion or a compaction has taken. Usually one of them has only
// fallen behind. After a store has gone back, it may have other records in the same leader epochs, and nothing shows that.

// mayRepeatEpochs reports whether a store has given out c's leader epochs, by carrying the partition or the metadata.
func (c nodeCopy) mayRepeatEpochs() bool { return c.onPlugin || c.metadataOnPlugin }

// isUnproven reports whether two copies pass for one history only because nothing is left to compare.
func (t contest) isUnproven(a, b nodeCopy) bool {
	k, _ := compareHistories(a, b)
	return k == unknown && a.node != b.node && !t.apart(a, b) && (t.onPlugin || a.mayRepeatEpochs() || b.mayRepeatEpochs())
}

// mayBeInSync is like isCandidate, but does not believe a minority that may have fenced the others by itself.
func (t contest) mayBeInSync(c nodeCopy) bool { return t.isCandidate(c) || t.kept.isUnconfirmed() }

// continues reports whether c is other, or is known to have had the same records.
func (c nodeCopy) continues(other nodeCopy) bool {
	k, _ := compareHistories(c, other)
	return c.node == other.node || k == agree
}

// hasLeft reports whether c has deleted all its records, and had begun a later epoch before other's last ones.
func (c nodeCopy) hasLeft(other nodeCopy) bool {
	return c.isEmptied() && c.End < other.End && c.latestEpoch() > other.LastEpoch
}

// weighUnproven returns the copy to keep, and overrules best's side if that is another. A longer log or a later epoch does not
// win by itself: best needs a majority, or metadata which shows that the others had fallen behind.
func (t *contest) weighUnproven(best nodeCopy) (nodeCopy, error) {
	for _, rival := range t.where(t.isInside) {
		left := rival.hasLeft(best)
		hasOwn := rival.Start < rival.End && rival.End != best.End
		if !left && !hasOwn || !t.isUnproven(rival, best) {
			continue
		}
		withRival := func(c nodeCopy) bool { return c.continues(rival) && !c.continues(best) || left && c.hasLeft(best) }
		withBest := func(c nodeCopy) bool {
			passedRival := min(c.End, best.End) > rival.End
			return (passedRival || c.End == best.End) && !c.forksFrom(best) && !withRival(c)
		}
		ours, theirs := t.where(withBest), t.where(withRival)
		fellBehind := len(theirs) < t.quorum() && !slices.ContainsFunc(theirs, t.mayBeInSync)
		switch {
		case len(ours) >= t.quorum(), fellBehind, t.chosen.favors(nodesOf(ours), nodesOf(theirs)):
		case t.chosen.favors(nodesOf(theirs), nodesOf(ours)), left && len(theirs) >= t.quorum():
			t.overrule(ours)
			return mostComplete(theirs, t.present), nil
		default:
			return best, fmt.Errorf("%w, or nodes %s have only fallen behind: they have %s up to offset %d, and nodes %s up to %d, "+
				"but a deletion or a compaction has left nothing to compare; nodes %[5]s are right unless a store has gone back or was copied; %[7]s",
				ErrTwoHistories, humanize.IDs(nodesOf(theirs)), best.Name(), rival.End, humanize.IDs(nodesOf(ours)), best.End, howToChoose)
		}
	}
	return best, nil
}

// weighDeletions overrules the copies whose start would delete best's records, if best's history cannot have acknowledged that:
// most replicas have not reached that start, or the copy has gone further than best.
func (t *contest) weighDeletions(best nodeCopy) {
	t.overrule(t.where(func(c nodeCopy) bool {
		if c.Start <= best.Start || !t.isUnproven(c, best) {
			return false
		}
		start := t.deletedBy(c, best)
		holders := t.where(func(h nodeCopy) bool { return h.Start < start && t.mayBeInSync(h) })
		wentFurther := c.End > best.End || c.hasLeft(best)
		return start > best.Start && (len(holders) >= t.quorum() || wentFurther)
	}))
}

func (t *contest) overrule(copies []nodeCopy) {
	nodes := nodesOf(copies)
	for i, c := range t.copies {
		t.copies[i].overruled = c.overruled || slices.Contains(nodes, c.node)
	}
}

func nodesOf(copies []nodeCopy) (nodes []int32) {
	for _, c := range copies {
		nodes = append(nodes, c.node)
	}
	return nodes
}
