package replica

import (
	"sync"
	"time"
)

// syncTimes remembers the last few advances of the durable end, so that an acknowledgement that also
// waited for followers can attribute its time.
type syncTimes struct {
	mu   sync.Mutex
	last []syncTime // nil until the first advance
	next int
}

// syncTimesKept is the number of advances remembered.
const syncTimesKept = 8

type syncTime struct {
	end int64
	at  time.Time
}

// note records that everything before end is durable.
func (s *syncTimes) note(end int64, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil { // on a broker with many partitions, most are idle
		s.last = make([]syncTime, syncTimesKept)
	}
	s.last[s.next] = syncTime{end, now}
	s.next = (s.next + 1) % len(s.last)
}

// at returns when end became durable. It returns zero if end is not durable yet, or became
// durable too long ago.
func (s *syncTimes) at(end int64) (at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.last {
		if t.end >= end && (at.IsZero() || t.at.Before(at)) {
			at = t.at
		}
	}
	return at
}
