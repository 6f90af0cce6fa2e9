package coordinator

import (
	"errors"

	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/record"
)

// batch collects the turns whose records have not been appended yet. A transactional turn is alone in its batch.
type batch struct {
	turns   []*Turn
	keys    map[string]struct{} // of the turns
	size    int                 // an upper bound, in bytes
	builder *record.Builder
}

func (b *batch) add(turn *Turn) {
	b.turns = append(b.turns, turn)
	b.keys[turn.key] = struct{}{}
	b.size += turn.size
}

// take empties the batch and returns its turns.
func (b *batch) take() []*Turn {
	turns := b.turns
	b.turns = nil
	b.size = 0
	clear(b.keys)
	return turns
}

// affects reports whether the batch may change what an event with this key reads. The empty key matches all keys.
func (b *batch) affects(key string) bool {
	if len(b.turns) == 0 {
		return false
	}
	_, hasKey := b.keys[key]
	_, hasEmptyKey := b.keys[""]
	return hasKey || hasEmptyKey || key == ""
}

// encode returns the batch in Kafka's format. The bytes are valid until the next call.
func (b *batch) encode() []byte {
	b.builder.Reset()
	first := b.turns[0]
	if p := first.producer; p != nil {
		if first.marker != nil {
			return record.NewMarker(*first.marker, p.id, p.epoch, first.Date.UnixMilli())
		}
		b.builder.SetProducer(p.id, p.epoch, record.NoSequence)
		b.builder.SetTransactional()
	}
	for _, turn := range b.turns {
		for _, r := range turn.records {
			b.builder.Add(turn.Date.UnixMilli(), r.key, r.value)
		}
	}
	return b.builder.Bytes()
}

// flush appends the batch to the log and replays it into the machine. The responses are deferred until it is committed.
func (s *Shard[M]) flush() {
	t := s.term
	if t == nil || len(t.batch.turns) == 0 {
		return
	}
	var guard *replica.TransactionGuard
	if p := t.batch.turns[0].producer; p != nil {
		guard = &p.guard
	}
	end, err := t.partition.Append(t.epoch, t.batch.encode(), guard)
	if err != nil {
		s.handleAppendError(err)
		return
	}
	turns := t.batch.take()
	t.logEnd = end
	for i, turn := range turns {
		if err := t.replay(turn); err != nil {
			t.batch.turns = turns[i:] // so that fail answers them
			s.fail("a record cannot be replayed", err, ErrUncertain)
			return
		}
		t.uncommitted[turn.key] = end
		call(turn.applied, nil)
		t.deferResponse(turn, end, s.cfg.WriteTimeout)
	}
	s.await()
}

// handleAppendError fails the turns of the batch. The shard keeps serving only if the batch is certainly not in the log.
func (s *Shard[M]) handleAppendError(err error) {
	switch classifyAppendError(err) {
	case deposed:
		s.fail("the partition has another leader", err, ErrNotCoordinator)
	case uncertain:
		s.fail("the outcome of an append is unknown", err, ErrUncertain)
	case refused:
		s.log.Debug("the partition refused a batch", "error", err)
		for _, turn := range s.term.batch.take() {
			turn.fail(answerFor(err))
		}
	}
}

// replay applies the records of a turn to the machine.
func (t *term[M]) replay(turn *Turn) error {
	apply := Machine(t.machine).Replay
	if turn.producer != nil {
		m, err := transactional(t.machine)
		if err != nil {
			return err
		}
		if turn.marker != nil {
			return m.ReplayMarker(turn.producer.id, turn.marker.Type == record.Commit)
		}
		apply = func(key, value []byte) error { return m.ReplayPending(turn.producer.id, key, value) }
	}
	for _, r := range turn.records {
		if err := apply(r.key, r.value); err != nil {
			return err
		}
	}
	return nil
}

// transactional returns the machine if it supports transactions.
func transactional(m Machine) (TransactionalMachine, error) {
	t, ok := m.(TransactionalMachine)
	if !ok {
		return nil, errors.New("found a transaction in a partition that does not support transactions")
	}
	return t, nil
}
