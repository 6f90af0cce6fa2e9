package coordinator

import (
	"errors"
	"time"

	"github.com/quorate/quorate/core/replication/replica"
	"github.com/quorate/quorate/protocol/record"
)

// round runs an event and any queued behind it, and appends what they wrote as one batch.
func (s *Shard[M]) round(ev Event[M]) {
	s.event(ev)
	for range min(len(s.mailbox), s.cfg.MailboxLength) {
		s.event(<-s.mailbox) // this goroutine is the only receiver
	}
	s.flush()
}

func (s *Shard[M]) event(ev Event[M]) {
	s.settle(ev.Key)
	switch {
	case s.serves():
		m := s.term.machine
		s.turn(ev.Key, func(t *Turn) { ev.Run(m, t) })
	case s.leads():
		ev.Refuse(ErrLoading)
	default:
		ev.Refuse(ErrNotCoordinator)
	}
}

// fire runs the timers that are due.
func (s *Shard[M]) fire() {
	now := time.Now()
	for s.serves() {
		timer := s.term.timers.due(now)
		if timer == nil {
			break
		}
		s.settle(timer.key) // its callbacks may stop or move the timer
		if s.serves() && s.term.timers.due(now) == timer {
			timer.Stop()
			s.turn(timer.key, timer.run)
		}
	}
	s.flush()
}

// settle makes sure that an event with this key sees what earlier events wrote, because records
// reach the machine only after they are in the log.
func (s *Shard[M]) settle(key string) {
	if !s.serves() || len(s.term.batch) == 0 {
		return
	}
	_, same := s.term.batchKeys[key]
	_, all := s.term.batchKeys[""]
	if same || all || key == "" {
		s.flush()
	}
}

// turn runs one event. The term is serving.
func (s *Shard[M]) turn(key string, run func(*Turn)) {
	t := s.term
	turn := &Turn{Now: time.Now(), Date: s.cfg.Clock.Now(), LeaderEpoch: t.epoch, key: key}
	run(turn)
	if !turn.writes() {
		call(turn.applied, nil)
		t.answer(turn, s.cfg.WriteTimeout)
		s.await()
		return
	}
	alone := turn.producer != nil // needs its own batch with the producer's id, which the partition may refuse
	if len(t.batch) > 0 && (alone || t.batchSize+turn.size > s.cfg.MaxBatchBytes) {
		s.flush()
		if s.term != t { // the turn was decided in a term that is over
			call(turn.applied, ErrUncertain)
			call(turn.committed, ErrUncertain)
			return
		}
	}
	t.batch = append(t.batch, turn)
	t.batchKeys[key] = struct{}{}
	t.batchSize += turn.size
	if alone {
		s.flush()
	}
}

// flush appends the records written since the last flush and replays them.
func (s *Shard[M]) flush() {
	t := s.term
	if t == nil || len(t.batch) == 0 {
		return
	}
	var guard *replica.TransactionGuard
	if p := t.batch[0].producer; p != nil {
		guard = &p.guard
	}
	end, err := t.partition.Append(t.epoch, t.build(), guard)
	if err != nil {
		s.refuse(err)
		return
	}
	turns := t.take()
	t.allEnd = end
	for i, turn := range turns {
		if err := t.replay(turn); err != nil { // the machine cannot read what it wrote
			t.batch = turns[i:]
			s.fail("a record cannot be replayed", err, ErrUncertain)
			return
		}
		t.unsettled[turn.key] = end
		call(turn.applied, nil)
		t.park(turn, end, s.cfg.WriteTimeout)
	}
	s.await()
}

// refuse fails the turns of a batch that the partition rejected.
func (s *Shard[M]) refuse(err error) {
	switch classifyAppendError(err) {
	case deposed:
		s.fail("the partition has another leader", err, ErrNotCoordinator)
	case uncertain:
		s.fail("the outcome of an append is unknown", err, ErrUncertain)
	case refused:
		s.log.Debug("the partition refused a batch", "error", err)
		for _, turn := range s.term.take() {
			call(turn.applied, answerFor(err))
			call(turn.committed, answerFor(err))
		}
	}
}

// build encodes the batch. The term owns its memory and reuses it for the next batch.
func (t *term[M]) build() []byte {
	t.builder.Reset()
	if p := t.batch[0].producer; p != nil {
		if m := t.batch[0].marker; m != nil {
			return record.NewMarker(*m, p.id, p.epoch, t.batch[0].Date.UnixMilli())
		}
		t.builder.SetProducer(p.id, p.epoch, record.NoSequence)
		t.builder.SetTransactional()
	}
	for _, turn := range t.batch {
		for _, r := range turn.records {
			t.builder.Add(turn.Date.UnixMilli(), r.key, r.value)
		}
	}
	return t.builder.Bytes()
}

func (t *term[M]) take() []*Turn {
	turns := t.batch
	t.batch, t.batchSize = nil, 0
	clear(t.batchKeys)
	return turns
}

func (t *term[M]) replay(turn *Turn) error {
	replay := Machine(t.machine).Replay
	if turn.producer != nil {
		m, err := transactional(t.machine)
		switch {
		case err != nil:
			return err
		case turn.marker != nil:
			return m.ReplayMarker(turn.producer.id, turn.marker.Type == record.Commit)
		}
		replay = func(key, value []byte) error { return m.ReplayPending(turn.producer.id, key, value) }
	}
	for _, r := range turn.records {
		if err := replay(r.key, r.value); err != nil {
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
