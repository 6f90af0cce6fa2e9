package restoreplan

import (
	"slices"
	"time"

	"github.com/quorate/quorate/core/cluster/election"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
)

// kinship says how the histories of two copies relate.
type kinship int

const (
	unknown kinship = iota // the logs have no batch left that could be compared
	agree                  // one continues the other
	differ
	// clash is like differ, but both have used one leader epoch for different records. A follower cannot notice that.
	clash
)

func (k kinship) forked() bool { return k >= differ }

// compareHistories returns how two copies relate, and the offset up to which they are known to have had the same records.
func compareHistories(a, b nodeCopy) (_ kinship, shared int64) {
	if a.hasSkipped(b) || b.hasSkipped(a) {
		return differ, 0
	}
	if len(a.Epochs) == 0 || len(b.Epochs) == 0 {
		return unknown, 0
	}
	// Later epochs may agree although an earlier one clashes, if a replica has followed without comparing its batches.
	firstClash := slices.IndexFunc(a.Epochs, func(m log.EpochMark) bool { return compareSamples(m.Epoch, a, b) == clash })
	parted, epochs := differ, a.Epochs
	if firstClash >= 0 {
		parted, epochs = clash, epochs[:firstClash]
	}
	for i, x := range slices.Backward(epochs) {
		j := b.markOf(x.Epoch)
		if j < 0 {
			continue
		}
		y := b.Epochs[j]
		// A first mark may be later than the epoch's beginning.
		beganApart := (i > 0 && x.Start > y.Start) || (j > 0 && y.Start > x.Start)
		batches := compareSamples(x.Epoch, a, b)
		if beganApart || issuedTwice(x.Epoch, a, b) {
			parted = clash
			continue
		}
		// A store that goes back gives out epochs again, and a deletion or compaction may have taken the batches that would show it.
		if batches == unknown && a.side != b.side {
			return clash, 0
		}
		unproven := batches == unknown && (a.mayRepeatEpochs() || b.mayRepeatEpochs())
		if unproven && x.Start != y.Start && overlapIn(x.Epoch, a, b) == nil {
			continue
		}
		shared = min(a.endOfMark(i), b.endOfMark(j))
		switch {
		case shared < min(a.End, b.End) || parted == clash:
			return parted, shared
		case unproven && a.End != b.End:
			return unknown, 0
		}
		return agree, shared
	}
	if a.End > b.End {
		a, b = b, a
	}
	// a may be an early part of b, unless they overlap, or its epochs are the later ones.
	if parted == clash || a.End > b.Epochs[0].Start || a.LastEpoch > b.Epochs[0].Epoch {
		return parted, 0
	}
	return unknown, 0
}

// issuedTwice reports whether the copies have a leader epoch from separate restores. Those choose the same epochs if the logs,
// and not the clock, determine them. An epoch that is later than both restores cannot come from a common past.
func issuedTwice(epoch int32, a, b nodeCopy) bool {
	if a.incarnation == b.incarnation || min(a.brokerEpoch, b.brokerEpoch) <= metadata.EpochJump {
		return false
	}
	restored := time.UnixMicro(max(a.brokerEpoch, b.brokerEpoch))
	return metadata.TimeAfterEpoch(restored, epoch).After(restored)
}

// hasSkipped reports whether c has deleted all its records, and has passed offsets that other has in an epoch which c has never seen.
func (c nodeCopy) hasSkipped(other nodeCopy) bool {
	latest := c.latestEpoch()
	unseen := func(m log.EpochMark) bool { return m.Epoch > latest && m.Start < c.End }
	return c.isEmptied() && latest >= 0 && slices.ContainsFunc(other.Epochs, unseen)
}

// isEmptied reports whether c has had records, and has deleted all of them together with their epochs.
func (c nodeCopy) isEmptied() bool { return c.Start == c.End && c.End > 0 && len(c.Epochs) == 0 }

// latestEpoch returns the latest leader epoch that c is known to have reached, or -1.
func (c nodeCopy) latestEpoch() int32 {
	if c.lastKnown != nil {
		return c.lastKnown.LeaderEpoch
	}
	return c.MaxEpoch
}

// committed returns the offset before which c's records are known to have been committed. After a kill the checkpoint may be
// older than a deletion, which names only committed records.
func (c nodeCopy) committed() int64 { return max(c.Committed, c.Start) }

func (c nodeCopy) markOf(epoch int32) int {
	for i, m := range c.Epochs {
		if m.Epoch == epoch {
			return i
		}
	}
	return -1
}

func (c nodeCopy) endOfMark(i int) int64 {
	if i+1 < len(c.Epochs) {
		return c.Epochs[i+1].Start
	}
	return c.End
}

func (c nodeCopy) forksFrom(other nodeCopy) bool {
	k, _ := compareHistories(c, other)
	return k.forked()
}

// wouldUnseat reports whether the first election after the restore may prefer c to best. If the ISR has lost records, as a crash
// takes them from a partition on a loglet, the most complete replica leads, whatever its history.
func (c nodeCopy) wouldUnseat(best nodeCopy) bool {
	own, chosen := election.Copy{LastEpoch: c.LastEpoch, End: c.End}, election.Copy{LastEpoch: best.LastEpoch, End: best.End}
	return best.Shortened && election.Compare(own, chosen) > 0
}
