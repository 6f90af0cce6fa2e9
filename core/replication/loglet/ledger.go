package loglet

import (
	"maps"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
)

// A ledger holds the evidence that this process has gathered about its stored logs. A restart forgets it, and the
// labels and the logs then stand in. It is safe for concurrent use, and never holds its mutex across I/O.
type ledger struct {
	mu       sync.Mutex
	accounts map[logID]account
	uncopied map[string]bool  // the backends that must not be launched until a copy of their logs is set aside
	retries  map[string]retry // by backend, after a copy before a trim has failed
}

// maxCopyPause bounds the pause between attempts to copy a running backend's logs.
const maxCopyPause = 16 * asidePause

// A retry says when a copy may be attempted again. The zero value allows it now.
type retry struct {
	at    time.Time
	pause time.Duration // since the last failure
}

// logID names a stored log.
type logID struct {
	backend string
	group   consensus.GroupID
}

// An account is what the ledger has on one log. The zero value says that nothing has happened to it.
type account struct {
	evidence
	nextAttempt time.Time // to set its records aside, after one has failed
}

func newLedger() *ledger {
	return &ledger{accounts: map[logID]account{}, uncopied: map[string]bool{}, retries: map[string]retry{}}
}

// of returns a log's account, which later changes do not affect.
func (l *ledger) of(id logID) account {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.accounts[id]
	a.drained = maps.Clone(a.drained)
	return a
}

func (l *ledger) change(id logID, edit func(*account)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a := l.accounts[id]
	edit(&a)
	l.accounts[id] = a
}

func (l *ledger) noteStranded(id logID) {
	l.change(id, func(a *account) { a.stranded = some })
}

func (l *ledger) noteSaved(id logID) {
	l.change(id, func(a *account) { a.saved = true })
}

func (l *ledger) noteGone(id logID) {
	l.change(id, func(a *account) { a.gone = true })
}

func (l *ledger) noteUnreadable(id logID) {
	l.change(id, func(a *account) { a.unreadable = true })
}

func (l *ledger) noteDrained(id logID, slot uint32) {
	l.change(id, func(a *account) {
		if a.drained == nil {
			a.drained = map[uint32]bool{}
		}
		a.drained[slot] = true
	})
}

// noteEnd records that a member has run until the removal of its loglet, which had this many slots.
func (l *ledger) noteEnd(id logID, slots uint32) {
	l.change(id, func(a *account) {
		a.sawEnd = true
		a.slots = slots
	})
}

// postpone delays the next attempt to set a log's records aside.
func (l *ledger) postpone(id logID, until time.Time) {
	l.change(id, func(a *account) { a.nextAttempt = until })
}

// postponeCopy delays the next attempt to copy a backend's logs. The pause doubles, because each attempt restarts the backend.
func (l *ledger) postponeCopy(backend string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	pause := min(max(asidePause, 2*l.retries[backend].pause), maxCopyPause)
	l.retries[backend] = retry{at: now.Add(pause), pause: pause}
}

func (l *ledger) copyPostponed(backend string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return now.Before(l.retries[backend].at)
}

// demandCopy keeps a backend from being launched until noteCopied or forgetBackend.
func (l *ledger) demandCopy(backend string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.uncopied[backend] = true
}

func (l *ledger) owesCopy(backend string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.uncopied[backend]
}

// noteCopied records that a copy of all logs of a stopped backend is set aside.
func (l *ledger) noteCopied(backend string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.uncopied, backend)
	delete(l.retries, backend)
	for id, a := range l.accounts {
		if id.backend == backend {
			a.stranded = none
			l.accounts[id] = a
		}
	}
}

// forget drops the accounts of a backend's logs that no longer exist. gone is called with the mutex held.
func (l *ledger) forget(backend string, gone func(consensus.GroupID) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.accounts, func(id logID, _ account) bool { return id.backend == backend && gone(id.group) })
}

// forgetBackend records that a backend's directory is out of use.
func (l *ledger) forgetBackend(backend string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.uncopied, backend)
	delete(l.retries, backend)
	maps.DeleteFunc(l.accounts, func(id logID, _ account) bool { return id.backend == backend })
}
