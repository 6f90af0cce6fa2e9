package glue

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

// leader derives this replica's role from the library's, and tracks its commands until they are in the journal. It is
// safe for concurrent use, and never blocks.
type leader struct {
	self     uint64
	submit   func(command []byte) error
	patience time.Duration // without a commit, before the pending commands are first submitted again

	state watched.Value[consensus.Leadership]
	busy  watched.Value[bool] // commands are pending

	mu           sync.Mutex
	now          consensus.Leadership
	resigned     uint64 // the last term in which this replica has stopped leading
	elected      bool   // the library leads here
	transferring bool
	next         uint64    // the sequence of the next proposal
	pending      []pending // in sequence order; the SDK's window limits them
	waited, wait time.Duration
}

type pending struct {
	header
	command []byte
	done    func(consensus.Result)
}

// unlock publishes the changes that were made under the lock.
func (l *leader) unlock() {
	l.state.Set(l.now)
	l.busy.Set(len(l.pending) > 0)
	l.mu.Unlock()
}

// SetLeader implements Host.
func (l *leader) SetLeader(id, term uint64) {
	l.mu.Lock()
	defer l.unlock()
	if term < l.now.Term || term == l.now.Term && id == l.now.Leader && id != consensus.NoLeader {
		return
	}
	l.stepDownLocked(term)
	l.elected = id == l.self
	if !l.elected {
		l.now.Leader = id
	} else if term > l.resigned {
		l.openTermLocked()
	}
}

// openTermLocked submits the entry that makes a leader ready (rule T4).
func (l *leader) openTermLocked() {
	l.now.Leader, l.now.Role, l.next = l.self, consensus.Leader, 1
	h := header{Term: l.now.Term}
	l.pending = []pending{{h, h.command(nil), func(consensus.Result) {}}}
	l.waited, l.wait = 0, l.patience
	l.submitPendingLocked()
}

func (l *leader) stepDownLocked(term uint64) {
	if l.now.Leader == l.self {
		l.resigned = l.now.Term
	}
	l.now = consensus.Leadership{Term: term}
	l.state.Set(l.now) // before the outcomes, so that the broker does not propose again
	for _, p := range l.pending {
		p.done(consensus.Result{Outcome: consensus.Unknown, Err: consensus.ErrLeadershipLost})
	}
	l.pending = nil
}

// resign stops leading for the rest of the term, whatever the library says.
func (l *leader) resign() {
	l.mu.Lock()
	defer l.unlock()
	if l.now.Leader == l.self {
		l.stepDownLocked(l.now.Term)
	}
}

// needsSuccessor reports whether the library still leads in a term from which this replica has resigned.
func (l *leader) needsSuccessor() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.elected && l.resigned == l.now.Term
}

// written takes the journal's durable entries in order. The first one with a command's header is that command.
func (l *leader) written(t tail) {
	l.mu.Lock()
	defer l.unlock()
	if t.Term > l.now.Term {
		l.stepDownLocked(t.Term)
	}
	if len(l.pending) == 0 || l.pending[0].header != t.header {
		return
	}
	if t.Sequence == 0 {
		l.now.Role, l.now.ReadyIndex = consensus.LeaderReady, t.index
	}
	l.pending[0].done(consensus.Result{Outcome: consensus.Committed, Index: t.index})
	l.pending[0] = pending{} // frees the command
	l.pending, l.waited, l.wait = l.pending[1:], 0, l.patience
}

// propose submits a proposal and later calls done, unless it returns an error.
func (l *leader) propose(term uint64, data []byte, done func(consensus.Result)) error {
	l.mu.Lock()
	defer l.unlock()
	switch {
	case l.now.Role != consensus.LeaderReady:
		return consensus.ErrNotLeader
	case l.now.Term != term:
		return consensus.ErrTermMismatch
	case l.transferring:
		return consensus.ErrTransferPending
	}
	h := header{term, l.next}
	command := h.command(data)
	if err := l.submit(command); err != nil {
		return fmt.Errorf("%w: %w", consensus.ErrOverloaded, err)
	}
	l.next++
	l.pending = append(l.pending, pending{h, command, done})
	return nil
}

// elapse submits the pending commands again if none has been committed for long, because one that the library has
// dropped blocks all later ones. The wait doubles, so that a slow quorum is not flooded.
func (l *leader) elapse(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.pending) == 0 {
		return
	}
	l.waited += d
	if l.waited >= l.wait {
		l.waited, l.wait = 0, min(2*l.wait, 16*l.patience)
		l.submitPendingLocked()
	}
}

func (l *leader) submitPendingLocked() {
	for _, p := range l.pending {
		if err := l.submit(p.command); err != nil {
			slog.Warn("the library refused a command; retrying later", "term", p.Term, "sequence", p.Sequence, "error", err)
			return
		}
	}
}

// setTransferring sets whether proposals are refused for a transfer, and returns the previous setting.
func (l *leader) setTransferring(on bool) (was bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	was, l.transferring = l.transferring, on
	return was
}
