package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/replication/replica/tiering"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/tier"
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

// bounds loads the local start first, because that moves only after the pointer that allows it.
func (r *localReplica) bounds() bounds {
	local, p := r.log.Start(), r.tier.pointer.Load()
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

// epochAt is log.Log.EpochAt for both tiers.
func (r *localReplica) epochAt(offset int64) int32 {
	epoch := r.log.EpochAt(offset)
	if b := r.bounds(); b.remote(offset) {
		return tiering.EpochAt(b.pointer, offset)
	}
	return epoch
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

// Downloaded implements tier.Waiter.
func (o tierOwner) Downloaded() { o.subscribers.notifyAll() }

// readRecords reads from the tier that has the offset. It starts over if local retention overtakes it.
func (p *Partition) readRecords(r ReadRequest) (ReadResult, error) {
	for range readAttempts {
		if b := p.bounds(); b.remote(r.Offset) {
			if r.Replica != nil {
				return p.result(nil), p.movedToTier(r)
			}
			if res, done, err := p.readTiered(r, b); done {
				return res, err
			}
			r.Offset = b.local
		}
		res, err := p.readLog(r)
		if !p.bounds().remote(r.Offset) {
			return res, err
		}
		if res.Records != nil {
			res.Records.Release()
		}
	}
	return p.noRecords(r), nil
}

func (p *Partition) movedToTier(r ReadRequest) error {
	return protocol.Errorf(protocol.OffsetMovedToTieredStorage, "offset %d of %s is in the object store", r.Offset, p)
}

// readTiered serves a consumer from the store, without waiting. done is false if its next record is in the local log.
func (p *Partition) readTiered(r ReadRequest, b bounds) (res ReadResult, done bool, err error) {
	if r.MaxBytes <= 0 && !r.MinOne || r.blocks >= p.host.cfg.blocksPerResponse() {
		return p.noRecords(r), true, nil
	}
	task, end := p.tier.task.Load(), p.readable(r)
	q := tier.Query{From: r.Offset, UpTo: min(end, b.local), MaxBytes: r.MaxBytes, MinOne: r.MinOne, MaxOffsets: r.MaxOffsets, SkipEmpty: true}
	x, err := task.Reader().Read(task.Chain(b.pointer), q, tierOwner{p})
	if x == nil && err == nil && b.local >= end { // no record follows, so the empty batches take the consumer to the end
		q.SkipEmpty = false
		x, err = task.Reader().Read(task.Chain(b.pointer), q, tierOwner{p})
	}
	if x == nil && err == nil {
		err = b.checkComplete()
	}
	res = p.noRecords(r)
	switch {
	case errors.Is(err, tier.ErrPending):
		res.Downloading = true
	case err != nil:
		return res, true, p.tierError(err)
	case x == nil:
		return res, false, nil
	case len(x.Batches) == 0:
		x.Release()
	default:
		res.Records, res.tiered = log.SpanOf(x.Batches, x.End, x.Release), true
		if r.Isolation == ReadCommitted {
			res.Aborted = x.Aborted
		}
	}
	return res, true, nil
}

// copyTiered is ReadLocal for the store.
func (p *Partition) copyTiered(b bounds, from int64, maxBytes int) ([]byte, error) {
	task := p.tier.task.Load()
	x, err := task.Reader().Read(task.Chain(b.pointer), tier.Query{From: from, UpTo: b.local, MaxBytes: maxBytes, MinOne: true}, tierOwner{p})
	if err != nil {
		return nil, p.tierError(err)
	}
	if x == nil {
		return nil, nil
	}
	defer x.Release()
	return slices.Clone(x.Batches), nil
}

// passesLostChunk reports whether a deletion of tiered records may be an operator's way past a lost chunk.
func (p *Partition) passesLostChunk(offset int64) bool {
	t := p.tier.pointer.Load()
	return t != nil && t.Start < offset && offset <= t.End && p.tier.task.Load().HasLostChunk()
}

// blocksPerResponse returns how many downloaded blocks one response may hold. A client that stops reading keeps them until
// its connection times out.
func (c *Config) blocksPerResponse() int {
	const share = 16 // of the cache
	return max(1, int(c.Tiering.CacheBytes/share)/c.Tiering.BlockBytes)
}

// checkComplete returns an error if the chunks do not reach the local log. The leader is then searching the store.
func (b bounds) checkComplete() error {
	if b.pointer.End < b.local {
		return fmt.Errorf("offsets %d to %d have not been found yet", b.pointer.End, b.local-1)
	}
	return nil
}

func (p *Partition) noRecords(r ReadRequest) ReadResult {
	res := p.result(nil)
	if r.Isolation == ReadCommitted {
		res.Aborted = []log.AbortedTransaction{}
	}
	return res
}

// tierError converts an error of the store into one that clients retry. It never fails the partition.
func (p *Partition) tierError(err error) error {
	if errors.Is(err, tier.ErrPending) {
		return ErrDownloading
	}
	p.tier.task.Load().ReadFailed(err)
	return protocol.Errorf(protocol.KafkaStorageError, "cannot read %s from the object store; see quorate cluster health", p)
}

// tieredOffset answers LatestTieredTimestamp and EarliestPendingUploadTimestamp.
func (p *Partition) tieredOffset(timestamp int64) (int64, int64, int32, error) {
	switch t := p.tier.pointer.Load(); {
	case t == nil || t.Start == t.End:
		return -1, -1, -1, nil
	case timestamp == LatestTieredTimestamp:
		return p.at(t.End - 1)
	default:
		return p.at(t.End)
	}
}

// findTime finds a record by its timestamp in both tiers, below end.
func (p *Partition) findTime(timestamp, end int64) (offset, foundTimestamp int64, epoch int32, err error) {
	if err := p.hideDeleted(); err != nil {
		return -1, -1, -1, p.logError("delete records of", err)
	}
	// The local log comes first: whatever retention takes from it meanwhile is found in the store.
	offset, foundTimestamp, epoch, err = p.atTimestamp(timestamp)
	if b := p.bounds(); b.start < b.local && (err == nil || timestamp != MaxTimestamp) {
		switch at, found, failed := p.findTieredTime(b, timestamp, foundTimestamp); {
		case failed != nil:
			err = p.tierError(failed)
		case found:
			offset, foundTimestamp, epoch, err = at.Offset, at.Timestamp, at.LeaderEpoch, nil
		}
	}
	if err != nil || offset >= end {
		return -1, -1, -1, err
	}
	return offset, foundTimestamp, epoch, nil
}

// findTieredTime uses the store only if it may have the answer. local is the timestamp that the local log has yielded.
func (p *Partition) findTieredTime(b bounds, timestamp, local int64) (at tier.Position, found bool, err error) {
	task, least := p.tier.task.Load(), timestamp
	if timestamp == MaxTimestamp {
		least = max(local, 0)
	}
	if err := b.checkComplete(); err != nil || b.pointer.Newest < least {
		return at, false, err
	}
	if timestamp == MaxTimestamp {
		if timestamp, err = task.Reader().LargestTime(task.Chain(b.pointer), tierOwner{p}); err != nil || timestamp < least {
			return at, false, err
		}
	}
	return task.Reader().OffsetForTime(task.Chain(b.pointer), timestamp, b.local, tierOwner{p})
}

// timeAt is log.Log.TimeAt for both tiers. Until the store has answered, it returns the time of the first local record.
func (p *Partition) timeAt(offset int64) (timestamp int64, found bool, err error) {
	if b := p.bounds(); b.remote(max(offset, b.start)) {
		task := p.tier.task.Load()
		if timestamp, found, err := task.Reader().TimeNear(task.Chain(b.pointer), offset); found && err == nil {
			return timestamp, true, nil
		}
	}
	return p.log.TimeAt(offset, p.highWatermark.Load())
}
