package hashicorpraft

import (
	"cmp"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/quorate/quorate/consensus"
)

// Replication states of a peer.
const (
	stateProbe       = "probe"     // one request at a time, to find where the logs agree
	stateReplicate   = "replicate" // keeps up; requests are pipelined
	stateSnapshot    = "snapshot"
	stateUnreachable = "unreachable"
)

// peers tracks what a leader learns from its peers' responses, which the library does not
// expose.
type peers struct {
	log   *slog.Logger
	grace time.Duration // see silence; set before the first request

	// round is incremented by every read that needs confirmation. Each request is tagged
	// with the round in which it was sent.
	round atomic.Uint64

	mu       sync.Mutex
	byID     map[raft.ServerID]*peer
	answered chan struct{} // closed and replaced when a response arrives
}

type peer struct {
	term      uint64 // term of the latest request; progress resets when it changes
	agreed    bool   // the peer has accepted an entry in this term
	match     uint64
	confirmed uint64 // latest round in which the peer acknowledged this leader
	contact   time.Time
	failing   bool // the last request failed
	state     string
	silence   silence
	trip      roundTrip
	position  raft.AppendEntriesRequest // continues the last request outside a pipeline; zero unless that succeeded

	failures, snapshots uint64
}

func newPeers(log *slog.Logger) *peers {
	return &peers{log: log, byID: map[raft.ServerID]*peer{}, answered: make(chan struct{})}
}

func (p *peers) peerLocked(id raft.ServerID) *peer {
	one := p.byID[id]
	if one == nil {
		one = &peer{state: stateProbe, silence: silence{grace: p.grace}}
		p.byID[id] = one
	}
	return one
}

// appended records the result of an append request.
//
// A leader's first request in a term carries an entry of that term. Once a request has
// succeeded, the peer's last index is also in the leader's log.
func (p *peers) appended(id raft.ServerID, round uint64, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse, err error) {
	p.logReachability(id, err)
	p.mu.Lock()
	defer p.mu.Unlock()
	one := p.peerLocked(id)
	if one.failing = err != nil; one.failing {
		one.failures++
		return
	}
	one.contact = time.Now()
	if req.Term < one.term || resp.Term != req.Term || !resp.Success {
		return
	}
	if req.Term > one.term {
		one.term, one.agreed, one.match = req.Term, false, 0
	}
	switch {
	case len(req.Entries) > 0:
		one.agreed, one.match = true, max(one.match, req.Entries[len(req.Entries)-1].Index)
	case one.agreed:
		one.match = max(one.match, resp.LastLog)
	}
	one.confirmed = max(one.confirmed, round)
	p.notifyLocked()
}

// matched records that a peer accepted a pipelined request. Its round is unknown, so it
// confirms no read.
func (p *peers) matched(id raft.ServerID, req *raft.AppendEntriesRequest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	one := p.peerLocked(id)
	one.contact = time.Now()
	if n := len(req.Entries); n > 0 && req.Term == one.term {
		one.agreed, one.match = true, max(one.match, req.Entries[n-1].Index)
		p.notifyLocked()
	}
}

func (p *peers) noteRoundTrip(id raft.ServerID, d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.peerLocked(id).trip.add(d)
}

func (p *peers) inFlight(id raft.ServerID) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.peerLocked(id).trip.inFlight()
}

// setPosition records whether a peer accepted a request that was sent outside a pipeline.
func (p *peers) setPosition(id raft.ServerID, req *raft.AppendEntriesRequest, accepted bool) {
	var next raft.AppendEntriesRequest
	if accepted {
		next = successor(req)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.peerLocked(id).position = next
}

// position returns an empty request that continues the last one given to setPosition. Its Term is 0 if the
// peer did not accept that one.
func (p *peers) position(id raft.ServerID) raft.AppendEntriesRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	if one := p.byID[id]; one != nil {
		return one.position
	}
	return raft.AppendEntriesRequest{}
}

// matchOf returns a peer's match index in term, and a channel that is closed at the next
// response.
func (p *peers) matchOf(id raft.ServerID, term uint64) (uint64, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if one := p.byID[id]; one != nil && one.term == term && one.agreed {
		return one.match, p.answered
	}
	return 0, p.answered
}

// notifyLocked wakes the goroutines waiting for a response.
func (p *peers) notifyLocked() {
	close(p.answered)
	p.answered = make(chan struct{})
}

func (p *peers) setState(id raft.ServerID, state string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.peerLocked(id).state = state
}

func (p *peers) snapshotSent(id raft.ServerID, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	one := p.peerLocked(id)
	one.state = stateProbe
	if ok {
		one.snapshots++
	} else {
		one.failures++
	}
}

// confirmed counts the voters that acknowledged this leader in response to a request from
// round or later. The channel is closed at the next response.
func (p *peers) confirmed(servers []raft.Server, round uint64) (int, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for _, s := range servers {
		if one := p.byID[s.ID]; one != nil && s.Suffrage == raft.Voter && one.confirmed >= round {
			n++
		}
	}
	return n, p.answered
}

// best returns the most up-to-date responsive voter other than self, if there is one.
func (p *peers) best(servers []raft.Server, self raft.ServerID) (best raft.Server, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	match := uint64(0)
	for _, s := range servers {
		one := p.byID[s.ID]
		if s.Suffrage != raft.Voter || s.ID == self || one == nil || one.failing {
			continue
		}
		if !ok || one.match > match {
			best, match, ok = s, one.match, true
		}
	}
	return best, ok
}

// answers reports whether the last request to a peer was answered.
func (p *peers) answers(id raft.ServerID) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	one := p.byID[id]
	return one != nil && !one.failing
}

// silent reports whether the last request to a peer failed. The channel is closed at the next response.
func (p *peers) silent(id raft.ServerID) (bool, <-chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.peerLocked(id).failing, p.answered
}

// status returns what is known of servers other than self, in term.
func (p *peers) status(servers []raft.Server, self raft.ServerID, term uint64) []consensus.PeerStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []consensus.PeerStatus
	for _, s := range servers {
		if s.ID == self {
			continue
		}
		status := consensus.PeerStatus{ReplicaID: replicaID(s.ID), State: stateProbe, LastContact: -1} // -1 means never
		if one := p.byID[s.ID]; one != nil {
			status.State = one.state
			if one.term == term && one.agreed {
				status.Match = one.match
			}
			if !one.contact.IsZero() {
				status.LastContact = time.Since(one.contact)
			}
			if one.failing {
				status.State = stateUnreachable
			}
		}
		status.Next = status.Match + 1
		all = append(all, status)
	}
	slices.SortFunc(all, func(a, b consensus.PeerStatus) int { return cmp.Compare(a.ReplicaID, b.ReplicaID) })
	return all
}

// counters returns the totals for every peer ever contacted.
func (p *peers) counters() map[uint64]peerCounters {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := make(map[uint64]peerCounters, len(p.byID))
	for id, one := range p.byID {
		all[replicaID(id)] = peerCounters{failures: one.failures, snapshots: one.snapshots}
	}
	return all
}

type peerCounters struct{ failures, snapshots uint64 }
