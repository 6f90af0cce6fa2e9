package txn

import (
	"maps"
	"sync"
	"time"
)

const (
	// refusalTTL is how long to expect a refused batch's retry: the default delivery timeout of
	// librdkafka, which is longer than the Java client's.
	refusalTTL  = 5 * time.Minute
	maxRefusals = 10_000
)

// refusals remembers, for each producer and partition, the earliest batch that could not be
// verified. The zero value is ready for concurrent use.
type refusals struct {
	mu       sync.Mutex
	earliest map[stream]refusal
}

// stream is the scope of a producer's sequence numbers.
type stream struct {
	producerID int64
	epoch      int16
	topicPartition
}

type refusal struct {
	sequence int32
	at       time.Time
}

// Overtakes records whether a batch was verified, and reports whether an earlier batch of its
// producer has yet to be retried. Producers pipeline, so the coordinator may be unavailable for
// one batch and confirm the next.
func (c *Coordinator) Overtakes(m Member, sequence int32, verified bool) bool {
	if m.Add {
		return sequence > 0 // each transaction has its own epoch, which starts at sequence 0
	}
	return c.refusals.note(stream{m.ProducerID, m.ProducerEpoch, topicPartition{m.Topic, m.Partition}}, sequence, verified)
}

func (r *refusals) note(s stream, sequence int32, verified bool) (overtakes bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if e, ok := r.earliest[s]; ok && e.sequence < sequence && now.Sub(e.at) < refusalTTL {
		return true
	}
	if verified {
		delete(r.earliest, s)
		return false
	}
	if len(r.earliest) >= maxRefusals {
		// Dropping a live entry costs its producer an aborted transaction at worst.
		maps.DeleteFunc(r.earliest, func(stream, refusal) bool { return len(r.earliest) > maxRefusals/2 })
	}
	if r.earliest == nil {
		r.earliest = map[stream]refusal{}
	}
	r.earliest[s] = refusal{sequence, now}
	return false
}
