package replica

import (
	"github.com/quorate/quorate/core/replication/replica/tiering"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// epochAt is log.Log.EpochAt for both tiers.
func (rd *reader) epochAt(offset int64) int32 {
	epoch := rd.log.EpochAt(offset)
	if b := rd.bounds(); b.remote(offset) {
		return tiering.EpochAt(b.pointer, offset)
	}
	return epoch
}

// at returns an offset with its epoch and no timestamp.
func (rd *reader) at(offset int64) (int64, int64, int32, error) {
	return offset, -1, rd.epochAt(offset), nil
}

// atTimestamp finds a record by its timestamp in the local log.
func (rd *reader) atTimestamp(timestamp int64) (offset, foundTimestamp int64, epoch int32, err error) {
	var found bool
	if timestamp == MaxTimestamp {
		offset, foundTimestamp, epoch, found, err = rd.log.MaxTimestamp()
	} else {
		offset, foundTimestamp, epoch, found, err = rd.log.OffsetForTime(timestamp)
	}
	switch {
	case err != nil:
		return -1, -1, -1, rd.replica.logError("look up a timestamp in", err)
	case !found:
		return -1, -1, -1, nil
	}
	return offset, foundTimestamp, epoch, nil
}

// tieredOffset answers LatestTieredTimestamp and EarliestPendingUploadTimestamp.
func (rd *reader) tieredOffset(timestamp int64) (int64, int64, int32, error) {
	switch t := rd.tier.pointer.Load(); {
	case t == nil || t.Start == t.End:
		return -1, -1, -1, nil
	case timestamp == LatestTieredTimestamp:
		return rd.at(t.End - 1)
	default:
		return rd.at(t.End)
	}
}

// findTime finds a record by its timestamp in both tiers, below end. The caller has called hideDeleted.
func (rd *reader) findTime(timestamp, end int64) (offset, foundTimestamp int64, epoch int32, err error) {
	// The local log comes first: whatever retention takes from it meanwhile is found in the store.
	offset, foundTimestamp, epoch, err = rd.atTimestamp(timestamp)
	if b := rd.bounds(); b.start < b.local && (err == nil || timestamp != MaxTimestamp) {
		switch at, found, failed := rd.findTieredTime(b, timestamp, foundTimestamp); {
		case failed != nil:
			err = rd.tierError(failed)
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
func (rd *reader) findTieredTime(b bounds, timestamp, local int64) (at remotelog.Position, found bool, err error) {
	task, least := rd.tier.task.Load(), timestamp
	if timestamp == MaxTimestamp {
		least = max(local, 0)
	}
	if err := b.checkComplete(); err != nil || b.pointer.Newest < least {
		return at, false, err
	}
	if timestamp == MaxTimestamp {
		if timestamp, err = task.Reader().LargestTime(task.Chain(b.pointer), rd.waiter); err != nil || timestamp < least {
			return at, false, err
		}
	}
	return task.Reader().OffsetForTime(task.Chain(b.pointer), timestamp, b.local, rd.waiter)
}

// timeAt is log.Log.TimeAt for both tiers. Until the store has answered, it returns the time of the first local record.
func (rd *reader) timeAt(offset int64, isolation Isolation) (log.Ahead, error) {
	stored, storeErr := rd.tieredTimeAt(offset, isolation)
	if storeErr == nil && stored.Found {
		return stored, nil
	}
	ahead, err := rd.log.TimeAt(stored.Next, rd.fetchable(isolation), isolation == ReadCommitted)
	if storeErr != nil { // the store may have readable records
		ahead.Next, ahead.Unfinished = offset, !ahead.Found
	}
	return ahead, err
}

func (rd *reader) tieredTimeAt(offset int64, isolation Isolation) (ahead log.Ahead, err error) {
	ahead.Next = offset
	b := rd.bounds()
	if !b.remote(max(offset, b.start)) {
		return ahead, nil
	}
	task := rd.tier.task.Load()
	if isolation == ReadCommitted {
		ahead.Next, err = task.Reader().PastAborted(task.Chain(b.pointer), offset)
	}
	if err == nil && b.remote(max(ahead.Next, b.start)) {
		ahead.Timestamp, ahead.Found, err = task.Reader().TimeNear(task.Chain(b.pointer), ahead.Next)
	}
	return ahead, err
}
