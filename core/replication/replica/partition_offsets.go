package replica

import "github.com/quorate/quorate/protocol"

// Special timestamps in ListOffsets.
const (
	LatestTimestamp                int64 = -1
	EarliestTimestamp              int64 = -2
	MaxTimestamp                   int64 = -3
	EarliestLocalTimestamp         int64 = -4
	LatestTieredTimestamp          int64 = -5
	EarliestPendingUploadTimestamp int64 = -6
)

// ListOffset returns the first record at or after a timestamp in milliseconds, or the offset that one
// of the special timestamps selects. It only considers records visible at the isolation level, and
// returns offset -1 if there is none. currentEpoch is -1 if the client does not know it.
//
// The errors are those of Read, ErrDownloading, and OFFSET_NOT_AVAILABLE while the answer depends on a high watermark
// that a new leader has not yet recovered (KIP-207).
func (p *Partition) ListOffset(timestamp int64, currentEpoch int32, isolation Isolation) (offset, foundTimestamp int64, epoch int32, err error) {
	l, err := p.leadingForConsumer(currentEpoch)
	if err != nil {
		return -1, -1, -1, err
	}
	mark := p.highWatermark.Load()
	switch timestamp {
	case EarliestTimestamp:
		return p.reader.at(p.start())
	case EarliestLocalTimestamp:
		return p.reader.at(max(p.start(), p.log.Start()))
	case LatestTieredTimestamp, EarliestPendingUploadTimestamp:
		return p.reader.tieredOffset(timestamp)
	case LatestTimestamp:
		offset, foundTimestamp, epoch, err = p.reader.at(p.reader.fetchable(isolation))
	default:
		if err := p.hideDeleted(); err != nil { // or else the local log could yield a deleted record
			return -1, -1, -1, p.logError("delete records of", err)
		}
		offset, foundTimestamp, epoch, err = p.reader.findTime(timestamp, p.reader.fetchable(isolation))
	}
	if err == nil && mark < l.epochStart && (offset < 0 || timestamp == LatestTimestamp) {
		err = protocol.Errorf(protocol.OffsetNotAvailable, "the high watermark of %s, %d, has not reached the start of leader epoch %d, %d", p, mark, l.epoch, l.epochStart)
		return -1, -1, -1, err
	}
	return offset, foundTimestamp, epoch, err
}

// EpochEnd answers OffsetForLeaderEpoch. It returns the largest epoch that does
// not exceed the requested epoch and the offset after its last record, or -1 for
// both if there is none. A change of replication does not end an epoch here. The errors are those of Read.
func (p *Partition) EpochEnd(currentEpoch, epoch int32) (largest int32, end int64, err error) {
	l, err := p.leadingForConsumer(currentEpoch)
	if err != nil {
		return -1, -1, err
	}
	if epoch == l.epoch {
		return epoch, p.log.End(), nil // even if it has no records yet
	}
	largest, end, ok := p.endOfConsumersEpoch(l, epoch)
	if !ok || epoch > l.epoch {
		return -1, -1, nil
	}
	return largest, end, nil
}

// endOfConsumersEpoch is endOfEpoch for a consumer that validates its position. It includes the epochs that changes of
// replication have begun. A consumer is served those under its old epoch, and franz-go 1.22.2 keeps that epoch while it
// skips aborted records. It would take the true end for a truncation.
func (r *localReplica) endOfConsumersEpoch(l *leadership, epoch int32) (largest int32, end int64, ok bool) {
	last := l.continuedUntil(epoch)
	if last == epoch && r.joinedAfter(l, epoch) {
		last++
	}
	if last > epoch && last == l.epoch {
		return epoch, r.log.End(), true // even if it has no records yet
	}
	largest, end, ok = r.endOfEpoch(last)
	if !ok {
		return r.endOfEpoch(epoch)
	}
	// Mirrors and backups take any other epoch than theirs for a truncation.
	return min(largest, epoch), end, true
}

// joinedAfter reports whether the partition's first record on its loglet is of the next epoch. That shows the latest
// move even to a process that has not seen it.
func (r *localReplica) joinedAfter(l *leadership, epoch int32) bool {
	stored := l.onLoglet() && l.slot.Offset >= r.log.Start() && l.slot.Offset < r.log.End()
	return stored && epoch >= 0 && r.log.EpochAt(l.slot.Offset) == epoch+1
}
