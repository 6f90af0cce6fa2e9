package peers

// rotation is the receiving end of an outbox. Each group's messages stay in order, and the groups take turns, so a quiet
// group never waits for a busy group's backlog. Only the peer's sender uses it, so it needs no lock.
type rotation struct {
	outbox *outbox
	turns  []*lane // those with waiting messages, in the order of their next turn
}

// add takes over a message that was received from the outbox.
func (r *rotation) add(m outgoing) {
	if len(m.lane.waiting) == 0 {
		r.turns = append(r.turns, m.lane)
	}
	m.lane.waiting = append(m.lane.waiting, m)
}

// take removes the next message, if there is one. It never blocks.
func (r *rotation) take() (next outgoing, ok bool) {
	// A heartbeat may be last in the channel, and gets its turn only once all before it are received.
	for range len(r.outbox.messages) {
		r.add(<-r.outbox.messages)
	}
	if len(r.turns) == 0 {
		return outgoing{}, false
	}
	l := r.turns[0]
	r.turns[0] = nil
	r.turns = r.turns[1:]

	next = l.waiting[0]
	l.waiting[0] = outgoing{} // frees its content
	if len(l.waiting) == 1 {
		l.waiting = nil
	} else {
		l.waiting = l.waiting[1:]
		r.turns = append(r.turns, l)
	}
	r.outbox.release(next)
	return next, true
}
