package coordinator

import "time"

// handleEvents runs first and the events queued behind it, and appends their records as one batch.
func (s *Shard[M]) handleEvents(first Event[M]) {
	s.handleEvent(first)
	for range min(len(s.mailbox), s.cfg.MailboxLength) {
		s.handleEvent(<-s.mailbox) // cannot block, because this goroutine is the only receiver
	}
	s.flush()
}

// handleEvent runs an event, or refuses it if the shard is not serving.
func (s *Shard[M]) handleEvent(ev Event[M]) {
	s.flushWritesTo(ev.Key) // first, because a failed append ends the leadership
	switch {
	case s.serves():
		machine := s.term.machine
		s.execute(ev.Key, func(turn *Turn) { ev.Run(machine, turn) })
	case s.leads():
		ev.Refuse(ErrLoading)
	default:
		ev.Refuse(ErrNotCoordinator)
	}
}

// runTimers runs the timers that are due, and appends their records as one batch.
func (s *Shard[M]) runTimers() {
	now := time.Now()
	for s.serves() {
		timer := s.term.timers.due(now)
		if timer == nil {
			break
		}
		s.flushWritesTo(timer.key)
		// The callbacks of that flush may have stopped or moved the timer.
		stillDue := s.serves() && s.term.timers.due(now) == timer
		if stillDue {
			timer.Stop()
			s.execute(timer.key, timer.run)
		}
	}
	s.flush()
}

// flushWritesTo flushes the batch if it has records for key. The machine sees records only after they
// are in the log, so the next event with that key would otherwise read stale state.
func (s *Shard[M]) flushWritesTo(key string) {
	if s.serves() && s.term.batch.affects(key) {
		s.flush()
	}
}

// execute runs the handler of an event or a timer, and adds its records to the batch. The shard must be serving.
func (s *Shard[M]) execute(key string, handler func(*Turn)) {
	t := s.term
	turn := &Turn{Now: time.Now(), Date: s.cfg.Clock.Now(), LeaderEpoch: t.epoch, key: key}
	handler(turn)
	if !turn.writes() {
		call(turn.applied, nil)
		t.answer(turn, s.cfg.WriteTimeout)
		s.await()
		return
	}
	// A transactional write needs its own batch, which carries the producer's id and may be refused for it.
	needsOwnBatch := turn.producer != nil
	overflows := t.batch.size+turn.size > s.cfg.MaxBatchBytes
	if needsOwnBatch || overflows {
		s.flush()
		if s.term != t { // the flush has failed, so the handler may have read state that is not in the log
			turn.fail(ErrUncertain)
			return
		}
	}
	t.batch.add(turn)
	if needsOwnBatch {
		s.flush()
	}
}
