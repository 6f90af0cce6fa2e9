package replica

import (
	"time"

	"github.com/quorate/quorate/protocol"
)

// Read answers one partition of a Fetch without waiting for data. Consumers read up to the high
// watermark or the last stable offset, and followers up to the log's end. A follower's position is
// recorded, which may move the high watermark and the ISR.
//
// The error is a *protocol.Error: NOT_LEADER_OR_FOLLOWER, also for an unassigned or replaced follower;
// FENCED_LEADER_EPOCH; UNKNOWN_LEADER_EPOCH; OFFSET_OUT_OF_RANGE, with the log start in the result;
// OFFSET_MOVED_TO_TIERED_STORAGE for a follower; KAFKA_STORAGE_ERROR; or INVALID_RECORD for damage that no replica can repair.
func (p *Partition) Read(r ReadRequest) (ReadResult, error) {
	return p.read(r, true)
}

// read implements Read. record is false when a long poll reads again, because the follower may have
// sent a later position since.
func (p *Partition) read(r ReadRequest, record bool) (ReadResult, error) {
	l, err := p.serving(&r)
	if err != nil {
		return ReadResult{}, err
	}
	if r.Replica != nil {
		defer p.host.leaderSteps.End(p.host.leaderSteps.Begin())
		if err := p.followers().checkFollower(l, *r.Replica); err != nil {
			return ReadResult{}, err
		}
	}
	if id := p.redirect(l, &r); id != nil {
		res := p.reader.result(nil)
		res.ReadFrom = id
		return res, nil
	}
	// Check divergence first: a reader beyond the end has records to truncate.
	diverging := p.diverging(l, r)
	switch {
	case diverging != nil:
	case r.Replica != nil && p.followers().lacksAll(r):
		err = protocol.Errorf(protocol.OffsetOutOfRange, "broker %d has no records of %s, and must fetch from the log start offset", r.Replica.ID, p)
	default:
		err = p.reader.checkRange(r.Offset)
	}
	if diverging != nil || err != nil {
		// This response makes the reader discard records or its position, so only a broker that still
		// leads may send it. Any other broker's log may be behind, or truncated for the next leader.
		if _, err := p.leading(r.CurrentLeaderEpoch); err != nil {
			return ReadResult{}, err
		}
		res := p.reader.result(nil)
		res.Diverging = diverging
		return res, err
	}
	if r.Replica != nil && p.bounds().skips(r) {
		return p.reader.result(nil), p.reader.movedToTier(r)
	}
	if r.Replica != nil && record {
		p.followers().followerFetched(l, r, time.Now())
	}
	r.Offset = r.from()
	return p.reader.readRecords(r)
}

// diverging returns where the reader's log diverges from this one, or nil. The reader's last epoch
// must exist here and extend at least as far (KIP-320, KIP-595). Offsets before the log start cannot
// be compared.
func (p *Partition) diverging(l *leadership, r ReadRequest) *EpochEnd {
	start := p.start()
	if r.LastFetchedEpoch < 0 || r.Offset < start {
		return nil
	}
	epoch, end, ok := p.endOfEpoch(r.LastFetchedEpoch)
	if r.Replica == nil {
		epoch, end, ok = p.endOfConsumersEpoch(l, r.LastFetchedEpoch)
	}
	switch {
	case !ok && r.Offset > start:
		// The logs share nothing after the start.
		return &EpochEnd{Epoch: r.LastFetchedEpoch, EndOffset: start}
	case !ok:
		return nil
	case epoch < r.LastFetchedEpoch || end < r.Offset:
		return &EpochEnd{Epoch: epoch, EndOffset: end}
	}
	return nil
}

// ReadLocal reads whole batches up to the log's end, regardless of leadership and the high watermark.
// Coordinators use it to load their state. The first batch may exceed maxBytes. An offset outside the
// log is OFFSET_OUT_OF_RANGE, and one that only the object store has is ErrDownloading at first.
func (p *Partition) ReadLocal(from int64, maxBytes int) ([]byte, error) {
	if p.failure.Load() != nil {
		return nil, protocol.Errorf(protocol.KafkaStorageError, "the disk of %s has failed", p)
	}
	return p.reader.copyRecords(from, maxBytes)
}
