package tiering

import (
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/core/storage/log"
	"github.com/quorate/quorate/core/storage/remotelog"
)

// expirer applies retention.ms and retention.bytes to both tiers. It remembers the oldest chunk, so that it reads the
// catalog only when that has expired.
type expirer struct {
	oldest datedChunk // zero if it is unknown
	start  int64      // the pointer's Start and the leader epoch when oldest was found
	epoch  int32
}

// datedChunk is a chunk with a time that does not depend on its own timestamps.
type datedChunk struct {
	remotelog.Entry
	written int64 // see log.Stretch.Written
}

// dateChunk dates a chunk by the present, or by the next chunk if its own timestamp is from the future. It keeps an earlier date
// of the same chunk.
func (t *turn) dateChunk(e remotelog.Entry, before datedChunk) (datedChunk, error) {
	dated := datedChunk{e, t.date.UnixMilli()}
	if before.Entry == e {
		dated.written = before.written
	}
	if !log.IsFuture(e.Newest, t.date) || e.End >= t.pointer.End {
		return dated, nil
	}
	next, err := t.Chain(&t.pointer).First(t.load, func(later remotelog.Entry) bool { return later.End > e.End })
	if err != nil {
		return datedChunk{}, err
	}
	dated.written = min(dated.written, next.Newest)
	return dated, nil
}

// next returns the pointer without the expired records, or nil if nothing changes. tail is the log after the pointer's end,
// so that no byte counts twice.
func (x *expirer) next(t *turn, tail []log.SegmentInfo) (*metadata.Tier, error) {
	p, local := t.pointer, sizeOf(tail)
	if p.Start == p.End || t.expired(p.Newest, local) {
		*x = expirer{}
		return t.expireTail(tail), nil
	}
	known := x.oldest.Entry != remotelog.Entry{} && x.start == p.Start && x.epoch == t.replica.LeaderEpoch
	if known && !t.expired(x.oldest.Newest, p.Bytes+local-x.oldest.Bytes) {
		return nil, nil
	}
	before := x.oldest
	*x = expirer{}
	// DeleteRecords does not read the catalog, so the pointer's own count may be too high.
	bytes, newest, err := t.Chain(&p).Measure(t.load)
	if err != nil {
		return nil, err
	}
	start := p.Start
	keeps := func(e remotelog.Entry) bool {
		if e.Base < p.Start && e.Bytes != e.DataBytes { // bytes does not include all of this page
			return true
		}
		if !t.expired(e.Newest, bytes+local-e.Bytes) {
			return true
		}
		start, bytes = e.End, bytes-e.Bytes
		return false
	}
	oldest, err := t.Chain(&p).First(t.load, keeps)
	if err != nil {
		return nil, err
	}
	if start == p.Start && bytes == p.Bytes {
		dated, err := t.dateChunk(oldest, before)
		*x = expirer{dated, start, t.replica.LeaderEpoch}
		return nil, err
	}
	p.Bytes, p.Newest = bytes, newest
	return new(withStart(p, start, t.replica.Log)), nil
}

// expired reports whether records have expired, given their newest time and the bytes that follow them.
func (t *turn) expired(newest, rest int64) bool {
	p := t.replica.Policy
	return p.RetentionMillis >= 0 && newest >= 0 && t.reached.UnixMilli()-newest > p.RetentionMillis || p.RetentionBytes >= 0 && rest >= p.RetentionBytes
}

// expireTail returns a pointer that drops all chunks and the expired local segments after them, or nil if nothing changes.
// It does not use the store, so retention limits disk use even while the store is down.
func (t *turn) expireTail(tail []log.SegmentInfo) *metadata.Tier {
	start, rest := t.pointer.End, sizeOf(tail)
	for _, s := range tail {
		if rest -= s.Bytes; s.End > min(t.replica.Committed, t.replica.Settled) || !t.expired(s.Newest, rest) {
			break
		}
		start = s.End
	}
	if start == t.pointer.Start {
		return nil
	}
	return new(withStart(t.pointer, start, t.replica.Log))
}
