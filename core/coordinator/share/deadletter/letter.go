package deadletter

import (
	"encoding/binary"

	"github.com/quorate/quorate/core/coordinator/share/statestore"
	"github.com/quorate/quorate/protocol/record"
)

// The headers of a dead letter, as in Kafka. Their values are text.
const (
	TopicHeader      = "__dlq.errors.topic"
	PartitionHeader  = "__dlq.errors.partition"
	OffsetHeader     = "__dlq.errors.offset"
	GroupHeader      = "__dlq.errors.group"
	DeliveriesHeader = "__dlq.errors.delivery.count"
	MessageHeader    = "__dlq.errors.message"
)

// messages are the values of MessageHeader. Programs compare them, so they are Kafka's.
var messages = map[statestore.Reason][]byte{
	statestore.Rejected:  []byte("Offset rejected by client."),
	statestore.Exhausted: []byte("Offset delivery count exceeded the threshold."),
}

// letter is a dead letter. Its bytes may belong to the original's batch.
type letter struct {
	key, value []byte
	headers    []record.Header
	result     result
}

// maxSize is an upper bound of the letter's size in a batch.
func (l letter) maxSize() int {
	const lengths = 6 // of the record, its key and its value; the two deltas; the number of headers
	size := 1 + lengths*binary.MaxVarintLen32 + len(l.key) + len(l.value)
	for _, h := range l.headers {
		size += 2*binary.MaxVarintLen32 + len(h.Key) + len(h.Value)
	}
	return size
}
