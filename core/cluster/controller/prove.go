package controller

import "time"

// proposed says when a proposal was made.
type proposed struct {
	term uint64
	at   time.Time
}

// Proposing reports whether this controller's last proposal is from the given term, and has not been committed.
func (c *Controller) Proposing(term uint64) bool {
	last := c.uncommitted.Load()
	return last != nil && last.term == term
}

// owesProof reports whether an empty proposal is due, because the term has committed none, or its last one has failed.
func (t *term) owesProof(now time.Time) bool {
	after := t.c.cfg.ProveAfter
	if after == 0 {
		return false
	}
	if last := t.c.uncommitted.Load(); last != nil && last.term == t.number {
		return now.Sub(last.at) >= after
	}
	return t.sequence == 0 && now.Sub(t.began) >= after
}
