package observer

import (
	"math/rand/v2"
	"slices"
	"time"
)

// silentPause is how long a broker that did not answer in time is asked last.
const silentPause = 10 * time.Second

// sources decides which broker an observer asks next.
type sources struct {
	self     int32
	turn     int                 // counts the members asked; starts at random, which spreads the observers
	stray    int                 // counts the other brokers asked
	silent   map[int32]time.Time // until when
	unheard  int                 // requests since a member last answered
	wasStray bool
	last     int32
}

func newSources(self int32) *sources {
	return &sources{self: self, last: self, turn: rand.IntN(1 << 20), silent: map[int32]time.Time{}}
}

// next returns the next member in turn. If none of them answers, they may all have been replaced,
// so every other request goes to another broker, which can name the present ones. known is called
// only then.
func (s *sources) next(members []int32, known func() []int32, now time.Time) (id int32, ok bool) {
	s.wasStray = len(members) == 0 || s.unheard >= len(members) && !s.wasStray
	if s.wasStray {
		others := slices.DeleteFunc(known(), func(id int32) bool { return slices.Contains(members, id) })
		if id, ok = s.pick(others, &s.stray, now); ok {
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
		// While nothing works, a broker that was silent is as good a bet as any.
		if id != s.last && (!now.Before(s.silent[id]) || s.unheard >= len(ids)) {
			break
		}
	}
	if now.Before(s.silent[id]) && s.unheard == 0 && slices.Contains(ids, s.last) {
		id = s.last // the only one that works
	}
	s.last = id
	return id, true
}

// answered notes that a member has answered.
func (s *sources) answered(id int32) {
	s.unheard = 0
	delete(s.silent, id)
}

// failed notes a request that no member answered.
func (s *sources) failed(id int32, timedOut bool, now time.Time) {
	s.unheard++
	if timedOut {
		s.silent[id] = now.Add(silentPause)
	}
}
