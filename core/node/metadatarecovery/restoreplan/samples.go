package restoreplan

import (
	"slices"

	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/log"
)

// SamplesToTake returns the batches that a node must read for its survey, once it has seen all surveys. Where two copies
// overlap in a leader epoch, both read the batches at the ends of the overlap. Neither can know those by itself.
func SamplesToTake(surveys []Survey, node int32) partitiondirs.Samples {
	wanted := partitiondirs.Samples{}
	for _, copies := range copiesIn(surveys, history{}) {
		for _, own := range copies {
			if own.node != node {
				continue
			}
			for _, other := range copies {
				if other.node != node {
					own.addSamples(wanted, other)
				}
			}
		}
	}
	return wanted
}

// addSamples leaves out the batches that the marks already describe.
func (c nodeCopy) addSamples(wanted partitiondirs.Samples, other nodeCopy) {
	for _, m := range c.Epochs {
		for _, s := range overlapIn(m.Epoch, c, other) {
			if (s.Last || s.Offset != m.Start) && !slices.Contains(wanted[c.Dir], s) {
				wanted[c.Dir] = append(wanted[c.Dir], s)
			}
		}
	}
}

// overlapIn returns the first and the last offset that both copies have in a leader epoch, or nil if there is none.
func overlapIn(epoch int32, a, b nodeCopy) []log.Sample {
	i, j := a.markOf(epoch), b.markOf(epoch)
	if i < 0 || j < 0 {
		return nil
	}
	first, last := max(a.Epochs[i].Start, b.Epochs[j].Start), min(a.endOfMark(i), b.endOfMark(j))-1
	if first > last {
		return nil
	}
	bothEnd := a.End == b.End && last == a.End-1
	return []log.Sample{{Epoch: epoch, Offset: first}, {Epoch: epoch, Offset: last, Last: bothEnd}}
}

// compareSamples returns what the copies' batches say about one leader epoch: agree, clash or unknown. Only the last batch
// can show that they agree, because a producer may have sent the first one to both leaders.
func compareSamples(epoch int32, a, b nodeCopy) kinship {
	var x, y log.Sample
	for _, at := range overlapIn(epoch, a, b) {
		x, y = a.sampleAt(at), b.sampleAt(at)
		if x.Fingerprint.Differs(y.Fingerprint) {
			return clash
		}
	}
	switch {
	case x.Fingerprint.Equals(y.Fingerprint), x.Residue.Equals(y.Residue):
		return agree
	case x.Residue.Differs(y.Residue):
		return clash
	case x.Last && y.Last && a.node != b.node && (a.onPlugin || b.onPlugin): // one is unreadable, and both would be in sync
		return clash
	}
	return unknown
}

// sampleAt returns what c's samples or marks say about an offset. It needs an epoch that c has.
func (c nodeCopy) sampleAt(at log.Sample) log.Sample {
	for _, s := range c.samples {
		if s.Epoch == at.Epoch && s.Offset == at.Offset && s.Last == at.Last {
			return s
		}
	}
	if m := c.Epochs[c.markOf(at.Epoch)]; m.Start == at.Offset {
		return log.Sample{Fingerprint: m.First}
	}
	return log.Sample{}
}
