package copier

import (
	"crypto/sha256"

	"github.com/quorate/quorate/protocol/record"
)

// anchor is the last record of the local log. A leader fetches it again before it appends, and so notices another history
// where epochs cannot show it: after a restore on either side, or with a source that has none.
type anchor struct {
	offset, timestamp int64
	key, value        [sha256.Size]byte
	marker            bool
}

// lastUpTo returns the last record of b that is not after offset, or nil. A batch that cannot be read has none.
func lastUpTo(b record.Batch, offset int64) *anchor {
	last := record.Record{Offset: -1}
	for r, err := range b.Records(record.DefaultDecompressLimits()) {
		if err != nil || r.Offset > offset {
			break
		}
		last = r
	}
	if last.Offset < 0 {
		return nil
	}
	return &anchor{last.Offset, last.Timestamp, sha256.Sum256(last.Key), sha256.Sum256(last.Value), b.IsControl()}
}

// contradicts reports whether b, the source's first batch that reaches the anchor, belongs to another history.
func (a *anchor) contradicts(b batch, compacted bool) bool {
	theirs := lastUpTo(b.Batch, a.offset)
	if theirs == nil || theirs.offset != a.offset {
		return !compacted && !a.marker // Quorate sends consumers past markers
	}
	return !b.kept || *theirs != *a
}
