// Package logratelimit limits the log lines that clients can cause, so that one that retries a mistake neither fills the disk
// nor hides other lines.
package logratelimit

import (
	"log/slog"
	"sync"
	"time"
)

const (
	period = 10 * time.Second
	// maxSubjects bounds memory use; any further subjects share one rate limit.
	maxSubjects = 1024
)

// Limiter allows one line per subject every ten seconds. Its zero value is ready, and it is safe for concurrent use.
type Limiter struct {
	mu       sync.Mutex
	subjects map[string]*silence
}

// silence is the state of a recently logged subject.
type silence struct {
	until   time.Time
	dropped int
}

// Allow reports whether a line about subject may be written now. The logger that it returns adds the number of lines
// that were suppressed since the last one. The subject is kept in memory, so its length must be bounded.
func (l *Limiter) Allow(log *slog.Logger, subject string) (*slog.Logger, bool) {
	dropped, ok := l.pass(subject, time.Now())
	if dropped > 0 {
		return log.With("suppressed", dropped), ok
	}
	return log, ok
}

func (l *Limiter) pass(subject string, now time.Time) (dropped int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.subjects == nil {
		l.subjects = map[string]*silence{}
	}
	s := l.subjects[subject]
	if s == nil && len(l.subjects) >= maxSubjects {
		l.sweep(now)
		if len(l.subjects) >= maxSubjects {
			subject = ""
			s = l.subjects[subject]
		}
	}
	if s == nil {
		l.subjects[subject] = &silence{until: now.Add(period)}
		return 0, true
	}
	if now.Before(s.until) {
		s.dropped++
		return 0, false
	}
	dropped, s.dropped, s.until = s.dropped, 0, now.Add(period)
	return dropped, true
}

// sweep forgets the subjects whose period has expired.
func (l *Limiter) sweep(now time.Time) {
	for subject, s := range l.subjects {
		if !now.Before(s.until) {
			delete(l.subjects, subject)
		}
	}
}
