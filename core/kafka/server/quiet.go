package server

import (
	"log/slog"
	"sync"
	"time"
)

// quiet rate-limits logging about misbehaving peers, so that they cannot fill the disk. It allows
// one line per subject every quietPeriod, and adds the number of suppressed lines.
type quiet struct {
	log *slog.Logger

	mu       sync.Mutex
	subjects map[string]*silence
}

// silence is the rate-limiting state of a recently logged subject.
type silence struct {
	until   time.Time
	dropped int
}

const (
	quietPeriod = 10 * time.Second
	// quietSubjects bounds memory use; any further subjects share one rate limit.
	quietSubjects = 1024
)

func newQuiet(log *slog.Logger) *quiet {
	return &quiet{log: log, subjects: make(map[string]*silence)}
}

// allow returns the logger for a line about subject, or false if such a line was logged within the
// last quietPeriod.
func (q *quiet) allow(subject string) (*slog.Logger, bool) {
	dropped, ok := q.pass(subject, time.Now())
	if dropped > 0 {
		return q.log.With("suppressed", dropped), ok
	}
	return q.log, ok
}

// pass reports whether a line about subject may be written now, and how many were suppressed since
// the last one.
func (q *quiet) pass(subject string, now time.Time) (dropped int, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	s := q.subjects[subject]
	if s == nil && len(q.subjects) >= quietSubjects {
		q.sweep(now)
		if len(q.subjects) >= quietSubjects {
			subject = ""
			s = q.subjects[subject]
		}
	}
	if s == nil {
		q.subjects[subject] = &silence{until: now.Add(quietPeriod)}
		return 0, true
	}
	if now.Before(s.until) {
		s.dropped++
		return 0, false
	}
	dropped, s.dropped, s.until = s.dropped, 0, now.Add(quietPeriod)
	return dropped, true
}

// sweep forgets the subjects whose quiet period has expired.
func (q *quiet) sweep(now time.Time) {
	for subject, s := range q.subjects {
		if !now.Before(s.until) {
			delete(q.subjects, subject)
		}
	}
}
