package replica

import (
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica/tiering"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/protocol"
)

// ErrDownloading is the error of a lookup that has to wait for the object store. A Watched entry of the partition is
// touched when the lookup should be repeated.
var ErrDownloading error = protocol.Errorf(protocol.OffsetNotAvailable, "the offset is being looked up in the object store")

// bounds says where a partition's records are.
type bounds struct {
	start   int64          // the log start that clients see
	local   int64          // the start of the local log, which may trail start for a moment
	pointer *metadata.Tier // nil unless the partition is tiered
}

func (r *localReplica) bounds() bounds { return r.tier.boundsOf(r.log) }

// boundsOf loads the local start first, because that moves only after the pointer that allows it.
func (s *tierState) boundsOf(l *log.Log) bounds {
	local := l.Start()
	p := s.pointer.Load()
	switch {
	case p == nil:
		return bounds{local, local, nil}
	case p.Start == p.End:
		return bounds{max(p.Start, local), local, p}
	}
	return bounds{p.Start, local, p}
}

// start returns the log start that clients see.
func (r *localReplica) start() int64 { return r.bounds().start }

// remote reports whether only the store has an offset.
func (b bounds) remote(offset int64) bool { return b.start <= offset && offset < b.local }

// skips reports whether a follower should continue at the end of the tiered records: it cannot copy what it lacks, or
// it is empty, or its log does not overlap this one and so cannot be compared.
func (b bounds) skips(r ReadRequest) bool {
	return b.remote(r.Offset) || b.pointer != nil && r.Offset < b.pointer.End && (r.Offset == r.LogStart || r.Offset == b.local)
}

// needed returns the offset from which every replica must have the records itself.
func (b bounds) needed() int64 {
	if b.pointer == nil {
		return b.local
	}
	return max(b.local, b.pointer.End)
}

// endOfEpoch is log.Log.EndOffsetForEpoch for both tiers.
func (r *localReplica) endOfEpoch(epoch int32) (largest int32, end int64, ok bool) {
	largest, end, ok = r.log.EndOffsetForEpoch(epoch)
	if b := r.bounds(); ok && b.start < b.local && end <= b.local && b.local <= b.pointer.End {
		if tiered, tieredEnd := tiering.EndOfEpoch(b.pointer, epoch); tieredEnd <= end {
			return tiered, tieredEnd, true
		}
	}
	return largest, end, ok
}

// Downloaded implements remotelog.Waiter.
func (o tierOwner) Downloaded() { o.subscribers.notifyAll() }

// passesLostChunk reports whether a deletion of tiered records may be an operator's way past a lost chunk.
func (p *Partition) passesLostChunk(offset int64) bool {
	t := p.tier.pointer.Load()
	return t != nil && t.Start < offset && offset <= t.End && p.tier.task.Load().HasLostChunk()
}
