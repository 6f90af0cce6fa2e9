package checkquorum

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/watched"
)

// A Guard holds this broker's lease on one log, across restarts of the backend. It is safe for concurrent use.
type Guard struct {
	witness *Witness
	group   consensus.GroupID
	voters  func() []consensus.Member
	accepts func(term uint64) bool // see ConfirmIf; may be nil

	lease   atomic.Pointer[lease] // the latest one; only Run writes it
	changed watched.Value[struct{}]
}

// A lease lets this broker lead a term until some instant.
type lease struct {
	term  uint64
	until time.Time
}

func (l *lease) covers(term uint64) bool { return l.term == term && time.Now().Before(l.until) }

// Guard returns the guard of a group. voters must not block, and returns none while they are unknown.
func (w *Witness) Guard(group consensus.GroupID, voters func() []consensus.Member) *Guard {
	g := &Guard{witness: w, group: group, voters: voters}
	g.lease.Store(&lease{})
	return g
}

// ConfirmIf makes this broker confirm only the terms for which accepts reports true, which must not block. A backend names a
// leader even if its store has gone back, and only the log's user can tell that it cannot follow. Call it before Run.
func (g *Guard) ConfirmIf(accepts func(term uint64) bool) { g.accepts = accepts }

// Wrap returns the guard's group in a backend, as its users have to see it.
func (g *Guard) Wrap(backend consensus.Client) Log { return Log{backend, g} }

// A Log is a consensus.Client whose leader needs a majority. It changes nothing unless the backend is on a store, and
// then needs Run.
type Log struct {
	consensus.Client
	guard *Guard
}

// LeaderFor implements consensus.Client. This replica is not the leader unless it has a lease.
func (l Log) LeaderFor(g consensus.GroupID) (consensus.Leadership, <-chan struct{}) {
	_, leaseChanged := l.guard.changed.Get() // first, so that no change is missed
	lead, changed := l.Client.LeaderFor(g)
	if !l.Describe().OnStore() {
		return lead, changed
	}
	return l.shown(lead), leaseChanged
}

// Status implements consensus.Client, with the leadership of LeaderFor.
func (l Log) Status(ctx context.Context, g consensus.GroupID) (consensus.Status, error) {
	status, err := l.Client.Status(ctx, g)
	if l.Describe().OnStore() {
		status.Leadership = l.shown(status.Leadership)
	}
	return status, err
}

func (l Log) shown(lead consensus.Leadership) consensus.Leadership {
	if isNamed(lead) && !l.guard.lease.Load().covers(lead.Term) {
		return consensus.Leadership{Term: lead.Term, Leader: consensus.NoLeader, Role: consensus.Follower}
	}
	return lead
}

// follows reports whether this broker follows the leader of a claim.
func (l Log) follows(c Claim) bool {
	lead, _ := l.Client.LeaderFor(c.Group)
	named := lead.Term == c.Term && lead.Leader == c.Leader
	return named && (l.guard.accepts == nil || l.guard.accepts(c.Term))
}

// isNamed reports whether a backend names this replica as the leader.
func isNamed(lead consensus.Leadership) bool {
	return lead.Role == consensus.Leader || lead.Role == consensus.LeaderReady
}

// errWithheld ends a subscription that has reached entries which need a leader.
var errWithheld = errors.New("the next entry waits for a leader")

// Subscribe implements consensus.Client. While there is no leader, it withholds the entries that withheld describes. It then
// reads them again, because the backend may have been given another store meanwhile.
func (l Log) Subscribe(ctx context.Context, g consensus.GroupID, from uint64, handle func(consensus.Batch) error) error {
	for {
		var changed <-chan struct{}
		err := l.Client.Subscribe(ctx, g, from, func(b consensus.Batch) error {
			all := len(b.Entries)
			if l.Describe().OnStore() {
				var lead consensus.Leadership
				if lead, changed = l.LeaderFor(g); lead.Leader == consensus.NoLeader {
					b.Entries = b.Entries[:withheld(b, l.guard.lease.Load().term)]
				}
			}
			from += uint64(len(b.Entries))
			if err := handle(b); err != nil || len(b.Entries) == all {
				return err
			}
			return errWithheld
		})
		if !errors.Is(err, errWithheld) {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// withheld returns the position of a batch's first entry that must wait for a leader, or else the number of its entries.
//
// Entries of the term in which this broker last led wait, because applying them would acknowledge them. So do the no-ops
// at the end of the log. A lone node writes those even on a copy of the store, and would then differ from the other members.
func withheld(b consensus.Batch, ledTerm uint64) int {
	end := slices.IndexFunc(b.Entries, func(e consensus.Entry) bool { return e.Term == ledTerm })
	if end >= 0 {
		return end
	}
	end = len(b.Entries)
	if end == 0 || b.Entries[end-1].Index < b.Commit {
		return end // a proposal may follow
	}
	for end > 0 && b.Entries[end-1].Internal {
		end--
	}
	return end
}

// Run answers other leaders from this backend, and renews the lease while the backend names this replica. It returns
// when ctx ends. A guard may run only one Log at a time.
func (l Log) Run(ctx context.Context) {
	g := l.guard
	defer g.witness.observe(l)()
	for ctx.Err() == nil {
		lead, changed := l.Client.LeaderFor(g.group)
		g.changed.Wake()
		if isNamed(lead) && l.Describe().OnStore() {
			g.canvass(ctx, lead.Term, changed)
			continue
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
}
