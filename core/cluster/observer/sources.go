package observer

import (
	"math/rand/v2"
	"slices"
	"time"
)

// silentPause is how long other brokers are preferred to one that timed out.
const silentPause = 10 * time.Second

// sources decides which broker an observer asks next.
type sources struct {
	self        int32
	turn        int                 // counts the members asked; starts at random, which spreads the observers
	otherTurn   int                 // counts the other brokers asked
	silentUntil map[int32]time.Time // when each broker's silentPause ends
	unanswered  int                 // requests since a member last answered
	askedOther  bool                // the last turn was for a broker that is not a member
	last        int32               // the broker that was asked last
}

func newSources(self int32) *sources {
	return &sources{self: self, last: self, turn: rand.IntN(1 << 20), silentUntil: map[int32]time.Time{}}
}

// next returns the broker to ask, normally the next member in turn. If no member answers, they may all have been
// replaced. Every second request then goes to one of the other known brokers, which can report the current members.
// known is called only for those requests.
func (s *sources) next(members []int32, known func() []int32, now time.Time) (id int32, ok bool) {
	s.askedOther = len(members) == 0 || s.unanswered >= len(members) && !s.askedOther
	if s.askedOther {
		others := slices.DeleteFunc(known(), func(id int32) bool { return slices.Contains(members, id) })
		if id, ok = s.pick(others, &s.otherTurn, now); ok {
			return id, true
		}
	}
	return s.pick(members, &s.turn, now)
}

func (s *sources) pick(ids []int32, turn *int, now time.Time) (id int32, ok bool) {
	ids = slices.DeleteFunc(slices.Clone(ids), func(id int32) bool { return id == s.self })
	if len(ids) == 0 {
		return 0, false
	}
	for range ids {
		*turn++
		id = ids[*turn%len(ids)]
		// Skip the brokers that timed out, unless the others fail too.
		if id != s.last && (!now.Before(s.silentUntil[id]) || s.unanswered >= len(ids)) {
			break
		}
	}
	if now.Before(s.silentUntil[id]) && s.unanswered == 0 && slices.Contains(ids, s.last) {
		id = s.last // the only one that works
	}
	s.last = id
	return id, true
}

// answered notes that a member has answered.
func (s *sources) answered(id int32) {
	s.unanswered = 0
	delete(s.silentUntil, id)
}

// failed notes a request that no member answered.
func (s *sources) failed(id int32, timedOut bool, now time.Time) {
	s.unanswered++
	if timedOut {
		s.silentUntil[id] = now.Add(silentPause)
	}
}
