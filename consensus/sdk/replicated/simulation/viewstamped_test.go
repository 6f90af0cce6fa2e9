package simulation

import (
	"slices"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/consensus/sdk/replicated"
)

// viewstamped is Viewstamped Replication with fixed members, as docs/plugins/algorithms.md maps it. It shows that the
// rules do not assume Raft: it stores no vote, the view determines the primary, and that adopts the best log.
type viewstamped struct {
	*replicated.Replica[viewMessage]
	quiet int

	reports map[uint64]position // of this view's replicas, until this one leads
	mayLead bool                // it has entered this view since it started

	matched, round uint64 // a backup's agreement with its primary
	backups        map[uint64]*backup
}

type backup struct {
	match, round, sent, sentRound uint64
	silent                        int
}

type viewMessage struct {
	Kind                                string
	View, Index, LogTerm, Commit, Round uint64
}

func newViewstamped() consensus.Backend {
	return replicated.New(replicated.Config[viewMessage]{Name: "viewstamped", New: func(r *replicated.Replica[viewMessage]) replicated.Algorithm[viewMessage] {
		return &viewstamped{Replica: r}
	}})
}

func (a *viewstamped) primary() uint64 {
	return a.Members.Voters()[a.Term()%uint64(len(a.Members.Voters()))]
}

func (a *viewstamped) end() position {
	index, term := a.Log.Last()
	return position{term, index}
}

func (a *viewstamped) send(to uint64, m viewMessage, entries ...replicated.Entry) {
	m.View = a.Term()
	a.Send(to, m, entries...)
}

func (a *viewstamped) enter(view uint64) {
	a.SetTerm(view, 0)
	a.Campaign()
	*a = viewstamped{Replica: a.Replica, mayLead: true, reports: map[uint64]position{}}
	a.report()
}

func (a *viewstamped) report() {
	peers := map[uint64]bool{} // the order of a map must not make a run unrepeatable
	for _, id := range a.Members.Peers() {
		peers[id] = true
	}
	for id := range peers {
		a.send(id, viewMessage{Kind: "report", Index: a.end().index, LogTerm: a.end().term})
	}
}

func (a *viewstamped) Tick() {
	if a.backups != nil {
		for _, b := range a.backups {
			b.silent++
			b.sent = b.match
		}
		if !a.Members.Majority(func(id uint64) bool { return id == a.ID || a.backups[id].silent <= a.ElectionTicks }) {
			a.enter(a.Term() + 1)
		}
		return
	}
	a.quiet++
	if a.quiet > 2*a.ElectionTicks {
		a.enter(a.Term() + 1)
	} else if a.Leader() == consensus.NoLeader {
		a.report()
	}
}

func (a *viewstamped) Receive(from uint64, m viewMessage, entries []replicated.Entry) {
	if m.View > a.Term() {
		a.enter(m.View)
	}
	switch {
	case m.View < a.Term():
	case m.Kind == "report" && a.mayLead && a.primary() == a.ID:
		a.reports[from] = position{m.LogTerm, m.Index}
		if a.end().before(a.reports[from]) {
			a.send(from, viewMessage{Kind: "fetch", Index: a.Log.Committed()})
		}
	case m.Kind == "fetch":
		var log []replicated.Entry
		for more := a.Log.Entries(m.Index + 1); len(more) > 0; more = a.Log.Entries(more[len(more)-1].Index + 1) {
			log = slices.Concat(log, more)
		}
		if len(log) == 0 {
			a.SendSnapshot(from)
		} else {
			a.send(from, viewMessage{Kind: "log"}, log...)
		}
	case m.Kind == "log" && a.mayLead:
		if last := entries[len(entries)-1]; a.end().before(position{last.Term, last.Index}) {
			a.Log.Append(entries)
		}
	case m.Kind == "prepare":
		a.Follow(from)
		a.quiet, a.round = 0, m.Round
		if term, _ := a.Log.Term(m.Index); m.Index <= a.Log.Committed() || term == m.LogTerm {
			a.Log.Append(entries)
			a.matched = max(a.matched, m.Index+uint64(len(entries)))
			a.Log.Commit(min(m.Commit, a.matched))
		}
		a.send(from, viewMessage{Kind: "ok", Round: a.round, Index: min(max(a.matched, a.Log.Committed()), a.Log.Durable())})
	case m.Kind == "ok" && a.backups != nil:
		b := a.backups[from]
		b.match, b.round, b.silent = max(b.match, m.Index), max(b.round, m.Round), 0
	}
}

func (a *viewstamped) Advance() {
	if a.mayLead && a.primary() == a.ID && a.Members.Majority(func(id uint64) bool {
		theirs, reported := a.reports[id]
		return id == a.ID || reported && !a.end().before(theirs)
	}) {
		a.Lead()
		a.mayLead, a.backups = false, map[uint64]*backup{}
		for _, id := range a.Members.Peers() {
			a.backups[id] = &backup{sent: a.Log.Committed()}
		}
	}
	if a.backups == nil {
		return
	}
	stored := a.Members.Reached(a.Match)
	if term, _ := a.Log.Term(stored); term == a.Term() {
		a.Log.Commit(stored)
	}
	a.Confirm(a.Members.Reached(func(id uint64) uint64 {
		if id == a.ID {
			return a.Round()
		}
		return a.backups[id].round
	}))
	for id, b := range a.backups {
		m, entries := viewMessage{Kind: "prepare", Commit: a.Log.Committed(), Round: a.Round()}, a.Log.Entries(b.sent+1)
		if term, found := a.Log.Term(b.sent); found {
			m.Index, m.LogTerm = b.sent, term
		} else {
			a.SendSnapshot(id)
		}
		if len(entries) > 0 || b.sentRound != m.Round {
			b.sent, b.sentRound = b.sent+uint64(len(entries)), m.Round
			a.send(id, m, entries...)
		}
	}
}

func (a *viewstamped) Match(id uint64) uint64 {
	if id == a.ID {
		return a.Log.Durable()
	}
	return a.backups[id].match
}

func (*viewstamped) Gone(uint64) {}
