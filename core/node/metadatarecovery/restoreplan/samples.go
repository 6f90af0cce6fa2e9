package restoreplan

import (
	"slices"

	"github.com/quorate/quorate/core/replication/partitiondirs"
	"github.com/quorate/quorate/core/storage/log"
)

// SamplesToTake returns the batches that a node must read for its survey, once it has seen all surveys. Where two copies
// overlap in a leader epoch, both read the batches at the ends of the overlap. Neither can know those by itself. Each also reads
// its own last batch, by which a replay recognizes its history.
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
		samples := overlapIn(m.Epoch, c, other)
		if m.Epoch == c.LastEpoch {
			samples = append(samples, c.lastOffset())
		}
		for _, s := range samples {
			if (s.Last || s.Offset != m.Start) && !slices.Contains(wanted[c.Dir], s) {
				wanted[c.Dir] = append(wanted[c.Dir], s)
			}
		}
	}
}

func (c nodeCopy) lastOffset() log.Sample {
	return log.Sample{Epoch: c.LastEpoch, Offset: c.End - 1, Last: true}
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
	return []log.Sample{{Epoch: epoch, Offset: first}, {Epoch: epoch, Offset: last, Last: last == min(a.End, b.End)-1}}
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
	case x.Matches(y):
		return agree
	case a.End != b.End: // compaction may have taken more from the longer one
		return unknown
	case x.Residue.Differs(y.Residue):
		return clash
	case x.Last && y.Last && a.node != b.node && (a.onPlugin || b.onPlugin): // one is unreadable, and both would be in sync
		return clash
	}
	return unknown
}

// sampleAt returns what c's samples or marks say about an offset.
func (c nodeCopy) sampleAt(at log.Sample) log.Sample {
	for _, s := range c.samples {
		if s.Epoch == at.Epoch && s.Offset == at.Offset && s.Last == at.Last {
			return s
		}
	}
	if i := c.markOf(at.Epoch); i >= 0 && c.Epochs[i].Start == at.Offset {
		return log.Sample{Fingerprint: c.Epochs[i].First}
	}
	return log.Sample{}
}
