package cluster

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/quorate/quorate/consensus"
)

// quorum is a model of Raft on the simulated network, for the loglets and all generations of the metadata log.
// Each plugin has its own log and commit index, so an entry can be on a minority, or committed
// without the followers' knowledge. The model has no messages: a plugin acts directly on the
// plugins that it reaches.
type quorum struct {
	net   *network
	trace *trace

	mu          sync.Mutex // also guards all plugins and their directories
	plugins     []*plugin  // launched and not yet stopped
	loseOutcome bool       // of the next proposal that commits
}

// reach returns the plugins of the other members that p can exchange messages with.
func (q *quorum) reach(p *plugin) (peers []*plugin) {
	if !p.responsive() {
		return nil
	}
	for _, member := range p.dir.last().members.Members {
		for _, other := range q.plugins {
			listens := other.id() == member.ReplicaID && other.address == member.Address && other.owner.founding == p.owner.founding
			if other != p && listens && other.group == p.group && other.generation == p.generation && other.responsive() && p.connects(other) {
				peers = append(peers, other)
			}
		}
	}
	return peers
}

func (q *quorum) find(wanted func(*plugin) bool) []*plugin {
	q.mu.Lock()
	defer q.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(q.plugins), func(p *plugin) bool { return !wanted(p) })
}

// of returns a machine's plugins of the metadata log, oldest generation first.
func (q *quorum) of(m *machine) []*plugin {
	own := q.find(func(p *plugin) bool { return p.m == m && !p.isLoglet() })
	slices.SortFunc(own, func(a, b *plugin) int { return cmp.Compare(a.generation, b.generation) })
	return own
}

// orphan ends the plugins of a broker that has died.
func (q *quorum) orphan(owner *process) {
	for _, p := range q.find(func(p *plugin) bool { return p.owner == owner }) {
		p.locked(func() { p.exit(consensus.ErrShuttingDown) })
	}
}

// depose makes the leaders of the loglets step down, or those of the metadata log.
func (q *quorum) depose(loglets bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, p := range q.plugins {
		if p.isLoglet() == loglets && p.leads() && !p.frozen() {
			p.follow(consensus.NoLeader, p.dir.term)
		}
	}
}

func (q *quorum) loseNextOutcome() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.loseOutcome = true
}

// replica is the part of a plugin's state that a crash loses.
type replica struct {
	leader   uint64
	commit   uint64
	sync     syncSpan  // the latest one that a fault has held up
	heard    time.Time // from the leader; for a leader, from a majority
	ready    uint64    // a leader's first entry
	sequence uint64    // of a leader's last proposal
	late     [][]byte  // proposals of an earlier term, which the replica appends when it leads again
}

func (p *plugin) leads() bool { return p.leader == p.id() }

func (p *plugin) role(id uint64) consensus.MemberRole {
	for _, member := range p.dir.last().members.Members {
		if member.ReplicaID == id {
			return member.Role
		}
	}
	return 0
}

// majority reports whether p and some of its peers are a majority of the voters.
func (p *plugin) majority(peers []*plugin) bool {
	margin := 0
	for _, member := range p.dir.last().members.Members {
		switch {
		case member.Role != consensus.Voter:
		case member.ReplicaID == p.id() || slices.ContainsFunc(peers, func(other *plugin) bool { return other.id() == member.ReplicaID }):
			margin++
		default:
			margin--
		}
	}
	return margin > 0
}

func (p *plugin) follow(leader, term uint64) {
	p.leader, p.dir.term, p.heard = leader, term, time.Now()
	p.announce()
}

// campaign holds an election with a pre-vote. Only a leader's chosen successor gets the votes of
// replicas that still hear from their leader.
func (p *plugin) campaign(chosen bool) bool {
	voters := slices.DeleteFunc(p.q.reach(p), func(other *plugin) bool {
		loyal := other.leads() || other.leader != consensus.NoLeader && time.Since(other.heard) < p.backend.election
		return loyal && !chosen || !other.dir.behind(p.dir) || !other.savesVotes()
	})
	if p.role(p.id()) != consensus.Voter || !p.responsive() || !p.savesVotes() || !p.majority(voters) || p.backend.defect.kind == electsNoLeader {
		return false
	}
	term := p.dir.term + 1
	for _, other := range voters {
		term = max(term, other.dir.term+1)
	}
	if p.habits.termStep > 1 {
		term += p.rand.Uint64N(p.habits.termStep)
	}
	for _, other := range voters {
		other.follow(consensus.NoLeader, term)
	}
	p.dir.term = term
	p.ready, p.sequence = p.dir.append(nil), 0
	for _, data := range p.late {
		p.dir.append(data)
	}
	p.late = nil
	p.follow(p.id(), term)
	p.q.trace.add(p.m.String(), anyPartition, "%v leads in term %d", p, term)
	p.wake()
	return true
}

// send copies a leader's log and commit index to its followers, and returns those that took them.
func (p *plugin) send(followers []*plugin) (reached []*plugin) {
	var waiting []*plugin // they get only the heartbeat
	for _, other := range followers {
		if other.dir.term > p.dir.term {
			p.follow(consensus.NoLeader, other.dir.term)
			return nil
		}
		if passes := p.entriesPass(other); !passes || !other.dir.holds(p.dir.last()) && !other.synced() {
			if passes || p.backend.callsPeers {
				other.follow(p.id(), p.dir.term)
				waiting = append(waiting, other)
			}
			continue
		}
		if other.dir.follow(p.dir) && p.isLoglet() {
			p.m.c.history.violate(noSnapshotIsSent, anyPartition, "%v needs entries of %v that %v has trimmed", other.m, p, p.m)
		}
		other.learn(max(p.commit, other.dir.snapshot.Index))
		other.follow(p.id(), p.dir.term)
		reached = append(reached, other)
	}
	if len(waiting) > 0 && p.majority(append(waiting, reached...)) {
		p.heard = time.Now()
	}
	return reached
}

// collect counts the followers' acknowledgements of a leader's log up to index.
func (p *plugin) collect(followers []*plugin, index uint64) {
	reachable := p.q.reach(p)
	if p.majority(slices.DeleteFunc(followers, func(other *plugin) bool { return !slices.Contains(reachable, other) })) {
		p.heard = time.Now()
		p.learn(index)
		p.announce()
	}
}

func (p *plugin) learn(commit uint64) {
	if commit > p.commit {
		p.commit, p.dir.commit = commit, commit
		p.signal()
	}
}

// transfer hands a leader's role to a voter, or to any voter for NoLeader.
func (p *plugin) transfer(to uint64) bool {
	for _, other := range p.send(p.q.reach(p)) {
		if (to == consensus.NoLeader || to == other.id()) && other.campaign(true) {
			return true
		}
	}
	return false
}

// announce shows the host the replica's leadership.
func (p *plugin) announce() {
	l := consensus.Leadership{Term: p.dir.term, Leader: p.leader}
	switch {
	case p.leads() && p.commit >= p.ready:
		l.Role, l.ReadyIndex = consensus.LeaderReady, p.ready
	case p.leads():
		l.Role = consensus.Leader
	case p.role(p.id()) == consensus.LearnerMember:
		l.Role = consensus.Learner
	}
	if l != p.shown {
		p.shown = l
		close(p.newer)
		p.newer = make(chan struct{})
		p.signal()
	}
}
