package txn

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// decisionTimeTag gives all markers of a transaction the same timestamp. A restore from the object store relies on that to
// treat the transaction alike in all its partitions.
const decisionTimeTag = 10004

func setDecisionTime(tags *kmsg.Tags, at time.Time) {
	if !at.IsZero() {
		tags.Set(decisionTimeTag, binary.BigEndian.AppendUint64(nil, uint64(at.UnixMilli())))
	}
}

// decisionTime returns now for a marker from an operator.
func decisionTime(tags *kmsg.Tags, now time.Time) time.Time {
	at := now
	tags.Each(func(tag uint32, value []byte) {
		if tag == decisionTimeTag && len(value) == 8 {
			at = time.UnixMilli(int64(binary.BigEndian.Uint64(value)))
		}
	})
	return at
}
