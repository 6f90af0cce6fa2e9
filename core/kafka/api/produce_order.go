package api

import (
	"hash/crc32"
	"maps"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus/sdk/monotonic"
	"github.com/quorate/quorate/core/cluster/metadata"
	"github.com/quorate/quorate/protocol"
	"github.com/quorate/quorate/protocol/record"
)

const (
	// refusalTTL is how long a client waits for the answer to a batch: librdkafka's default, which is the longest.
	refusalTTL  = time.Minute
	maxRefusals = 100_000
)

// A stream stands for the batches that one connection sends to one partition.
type stream struct {
	connection uint64
	topicID    metadata.UUID
	topicSum   uint32 // of the name, which may have any length
	partition  int32
}

// streamOf takes the topic as the request names it, because the topic may not exist yet.
func streamOf(connection uint64, topic string, id metadata.UUID, partition int32) stream {
	s := stream{connection: connection, topicID: id, partition: partition}
	if id == (metadata.UUID{}) {
		s.topicSum = crc32.ChecksumIEEE([]byte(topic))
	}
	return s
}

// refusals remembers the streams whose last batch was refused for a passing reason, such as an election. A producer
// has sent its next batches by then, and the reason may be gone when they arrive. They get the same refusal, unless they
// continue the log. Otherwise:
//   - A producer that the log knows would get OUT_OF_ORDER_SEQUENCE_NUMBER. That is fatal for librdkafka before 2.3,
//     if it has lost a connection while it sent the refused batch.
//   - One that the log does not know may start at any sequence, so the refused batch could never be stored.
//
// The zero value is ready for concurrent use.
type refusals struct {
	latest monotonic.Instant // spares appends the lock while nothing is refused

	mu       sync.Mutex
	byStream map[stream]refusal
}

type refusal struct {
	code     protocol.ErrorCode
	sequence int32 // record.NoSequence if the batch was not read
	at       time.Time
}

func (r refusal) expired(now time.Time) bool { return now.Sub(r.at) >= refusalTTL }

// note records that a batch has failed with err, if the client may send its records again.
func (r *refusals) note(s stream, sequence int32, err error, now time.Time) {
	code := protocol.CodeOf(err)
	switch code {
	case protocol.NotLeaderOrFollower, protocol.UnknownTopicOrPartition, protocol.UnknownTopicID, protocol.NotEnoughReplicas, protocol.KafkaStorageError:
	case protocol.MessageTooLarge, protocol.RecordListTooLarge, protocol.CorruptMessage:
		// The client may split the batch, or repeat it. The next one is not at fault, and needs a code that only causes a retry.
		code = protocol.NotEnoughReplicas
	default:
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.byStream == nil {
		r.byStream = map[stream]refusal{}
	}
	if len(r.byStream) >= maxRefusals {
		maps.DeleteFunc(r.byStream, func(_ stream, e refusal) bool { return e.expired(now) })
		maps.DeleteFunc(r.byStream, func(stream, refusal) bool { return len(r.byStream) > maxRefusals/2 })
	}
	r.byStream[s] = refusal{code, sequence, now}
	r.latest.Store(now)
}

// areRecent reports whether any refusal may still count.
func (r *refusals) areRecent(now time.Time) bool { return now.Sub(r.latest.Load()) < refusalTTL }

// take forgets a stream's refusal. It returns that refusal's error if the batch with this sequence may have been sent
// behind the refused one. A sequence that is no higher shows that the producer has begun its retries.
func (r *refusals) take(s stream, sequence int32, now time.Time) error {
	r.mu.Lock()
	last, ok := r.byStream[s]
	delete(r.byStream, s)
	r.mu.Unlock()
	if !ok || last.expired(now) || sequence <= max(last.sequence, 0) {
		return nil
	}
	return protocol.Errorf(last.code, "an earlier batch was refused; send that one again first")
}

// sequenceOf returns the first sequence number in unchecked records.
func sequenceOf(records []byte) int32 {
	if len(records) < record.HeaderSize || !record.Batch(records).HasProducerID() {
		return record.NoSequence
	}
	return record.Batch(records).BaseSequence()
}
