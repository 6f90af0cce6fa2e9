package tiering

import (
	"sort"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// EpochAt returns the leader epoch of a tiered offset, or -1 if the pointer does not know it.
func EpochAt(p *metadata.Tier, offset int64) int32 {
	i := sort.Search(len(p.Epochs), func(i int) bool { return p.Epochs[i].Start > offset })
	if i == 0 || offset >= p.End {
		return -1
	}
	return p.Epochs[i-1].Epoch
}

// EndOfEpoch is like log.Log.EndOffsetForEpoch, for an epoch that is over at the pointer's end.
func EndOfEpoch(p *metadata.Tier, epoch int32) (largest int32, end int64) {
	next := sort.Search(len(p.Epochs), func(i int) bool { return p.Epochs[i].Epoch > epoch })
	largest, end = epoch, p.End
	if next > 0 {
		largest = p.Epochs[next-1].Epoch
	}
	if next < len(p.Epochs) {
		end = max(p.Epochs[next].Start, p.Start)
	}
	return largest, end
}

// Continues reports whether a log reaches the end of the tiered records, and has the same history up to there.
func Continues(l *log.Log, p *metadata.Tier) bool { return l.End() >= p.End && !contradicts(l, p) }

// contradicts reports whether the leader epochs show that a log and the chunks have different histories. Two logs with the
// same epoch at an offset have received the same records up to there.
func contradicts(l *log.Log, p *metadata.Tier) bool {
	last := min(l.End(), p.End) - 1
	own, tiered := l.EpochAt(last), EpochAt(p, last)
	if start := l.Start(); start > last { // no overlap, so only the order can be checked
		own = l.EpochAt(start)
		return start < l.End() && own >= 0 && own < tiered
	}
	return own >= 0 && tiered >= 0 && own != tiered
}

// Confirmed returns the offset up to which a log is known to have the same records as the chunks.
func Confirmed(l *log.Log, p *metadata.Tier) int64 {
	confirmed := l.Start()
	for _, e := range p.Epochs {
		if own, end, ok := l.EndOffsetForEpoch(e.Epoch); ok && own == e.Epoch {
			_, tiered := EndOfEpoch(p, e.Epoch)
			confirmed = max(confirmed, min(end, tiered))
		}
	}
	return confirmed
}

// withStart returns p without the records before an offset, which may lie beyond its end. l is the leader's log.
func withStart(p metadata.Tier, start int64, l *log.Log) metadata.Tier {
	if start < p.End {
		p.Start = start
		return trimmed(p)
	}
	return emptyAt(p.Version+1, start, max(l.EpochAt(start-1), EpochAt(&p, start-1)))
}

// emptyAt returns a pointer without chunks. epoch is that of the record before offset, or -1.
func emptyAt(version, offset int64, epoch int32) metadata.Tier {
	p := metadata.Tier{Version: version, Start: offset, End: offset}
	if epoch >= 0 {
		p.Epochs = []metadata.TierEpoch{{Epoch: epoch, Start: offset - 1}}
	}
	return p
}

// pointerTo returns the pointer that has a chunk as its newest, without Bytes and Newest.
func pointerTo(t *remotelog.Trailer, version int64) metadata.Tier {
	p := metadata.Tier{Version: version, Start: t.Start, End: t.End, Chunk: metadata.TierChunk(t.Ref)}
	for _, e := range t.Epochs {
		p.Epochs = append(p.Epochs, metadata.TierEpoch(e))
	}
	return trimmed(p)
}

func epochsOf(p *metadata.Tier) (epochs []remotelog.Epoch) {
	for _, e := range p.Epochs {
		epochs = append(epochs, remotelog.Epoch(e))
	}
	return epochs
}

// trimmed drops the epochs of deleted records, and the oldest ones if there are too many.
func trimmed(p metadata.Tier) metadata.Tier {
	for len(p.Epochs) > metadata.MaxTierEpochs || len(p.Epochs) > 1 && p.Epochs[1].Start < p.Start {
		p.Epochs = p.Epochs[1:]
	}
	return p
}
