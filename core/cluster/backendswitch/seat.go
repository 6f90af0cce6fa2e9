package backendswitch

import (
	"context"

	"github.com/quorate/quorate/consensus"
)

// Restarter is a Backend whose process can be replaced.
type Restarter interface {
	// Restart ends the process without waiting, and has another one started.
	Restart(why error)
}

// Seat is the leadership that an unfit node must give up. Unlike its Log, it also shows that of a next backend that may
// have taken over. A node whose disk hangs cannot follow that backend, so the cluster has no controller while it leads there.
type Seat struct{ l *Log }

// Seat returns this node's Seat.
func (l *Log) Seat() Seat { return Seat{l} }

// next returns the next backend if it may have taken over, unless this node still leads the current one. Otherwise it
// returns nil.
func (s Seat) next() consensus.Client {
	t := s.l.member.trial.Load()
	if t == nil || !t.mayBegin.Load() {
		return nil
	}
	if lead, _ := s.l.LeaderFor(consensus.Metadata); lead.Role == consensus.Leader || lead.Role == consensus.LeaderReady {
		return nil
	}
	return t.next.running()
}

// LeaderFor is like that of consensus.Client.
func (s Seat) LeaderFor(g consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	lead, changed := s.l.LeaderFor(g)
	if next := s.next(); next != nil {
		img, _ := s.l.image.Get()
		lead, _ = next.LeaderFor(g)
		lead.Term += img.Term // as after a hand-over in this term
	}
	return lead, changed
}

// TransferLeadership is like that of consensus.Client.
func (s Seat) TransferLeadership(ctx context.Context, g consensus.GroupID, to uint64) error {
	if next := s.next(); next != nil {
		return next.TransferLeadership(ctx, g, to)
	}
	return s.l.TransferLeadership(ctx, g, to)
}

// Restart restarts the backend, which ends its leadership whatever its capabilities and its state. It reports false if
// the backend is not a Restarter.
func (s Seat) Restart(why error) bool {
	backend := s.next()
	if k, _ := s.l.current.Get(); backend == nil && k != nil {
		backend = k.Client
	}
	r, ok := backend.(Restarter)
	if ok {
		r.Restart(why)
	}
	return ok
}
