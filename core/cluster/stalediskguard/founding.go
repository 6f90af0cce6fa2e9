package stalediskguard

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/quorate/quorate/protocol"
)

const (
	foundCall = "identity.found"
	// foundingPrefix marks an incarnation that began with a founding, as opposed to a recovery or restore.
	foundingPrefix = "f-"
)

func newFounding() string { return foundingPrefix + randomID() }

// founded reports whether the incarnation began with empty directories and a bootstrap record.
func (o origin) founded() bool { return strings.HasPrefix(o.Incarnation, foundingPrefix) }

// rebuilt reports whether the incarnation began with a recovery or restore.
func (o origin) rebuilt() bool { return o.Incarnation != "" && !o.founded() }

// founderDirs maps each founder to the id of its data directory, or to zero if the founder was absent.
type founderDirs map[int32]uuid.UUID

// bootstrapRecord is what the founders agree on, by single-decree Paxos (Lamport, "Paxos Made Simple", section 2.2).
type bootstrapRecord struct {
	Founding    string      `json:"founding"`
	FounderDirs founderDirs `json:"seats"`
}

type ballot struct {
	Round uint64 `json:"round"`
	By    string `json:"by"` // random, so that no ballot is used twice, even after a crash
}

func (b ballot) less(c ballot) bool {
	return cmp.Or(cmp.Compare(b.Round, c.Round), cmp.Compare(b.By, c.By)) < 0
}

// acceptor is a founder's durable Paxos state.
type acceptor struct {
	Promised ballot           `json:"promised"`
	Accepted ballot           `json:"accepted,omitzero"`
	Record   *bootstrapRecord `json:"charter,omitempty"`
}

// proposal asks for a promise, or for the acceptance of Record if that is set.
type proposal struct {
	Ballot ballot           `json:"ballot"`
	Record *bootstrapRecord `json:"charter,omitempty"`
}

func (a acceptor) after(p proposal) acceptor {
	if p.Ballot.less(a.Promised) {
		return a
	}
	a.Promised = p.Ballot
	if p.Record != nil {
		a.Accepted, a.Record = p.Ballot, p.Record
	}
	return a
}

type vote struct {
	acceptor
	Directory uuid.UUID `json:"directory"`
}

// vote answers a proposal.
func (h *helloHandler) vote(ctx context.Context, p proposal) (v vote, err error) {
	h.file.update(func(s *state) {
		if s.Replica != 0 || s.FounderDirs != nil {
			err = protocol.Errorf(protocol.InvalidRequest, "node %d already belongs to a cluster", s.Node)
			return
		}
		s.Vote = s.Vote.after(p)
		v = vote{s.Vote, s.Directory}
	})
	if err != nil {
		return v, err
	}
	return v, h.file.save(ctx)
}

var errNoAgreement = errors.New("the founders have not agreed yet")

// proposer tries to get a bootstrap record chosen.
type proposer struct {
	founders []int32
	ask      func(ctx context.Context, node int32, p proposal) (vote, error)
	round    uint64 // the highest round seen so far
}

// propose runs one ballot among the founders that are present. The record that it returns may be an earlier ballot's.
func (p *proposer) propose(ctx context.Context, present []int32) (bootstrapRecord, error) {
	p.round++
	b := ballot{Round: p.round, By: randomID()}
	promises, err := p.poll(ctx, present, proposal{Ballot: b})
	if err != nil {
		return bootstrapRecord{}, err
	}
	chosen, highest := bootstrapRecord{Founding: newFounding(), FounderDirs: founderDirs{}}, ballot{}
	for _, node := range p.founders {
		chosen.FounderDirs[node] = promises[node].Directory
	}
	for _, node := range p.founders {
		if v := promises[node]; v.Record != nil && highest.less(v.Accepted) {
			chosen, highest = *v.Record, v.Accepted
		}
	}
	_, err = p.poll(ctx, present, proposal{Ballot: b, Record: &chosen})
	return chosen, err
}

// poll returns the votes for a proposal, if they are a majority.
func (p *proposer) poll(ctx context.Context, present []int32, ask proposal) (map[int32]vote, error) {
	votes, failure := map[int32]vote{}, errNoAgreement
	for _, node := range slices.Sorted(slices.Values(present)) {
		v, err := p.ask(ctx, node, ask)
		if err != nil {
			failure = err
			continue
		}
		p.round = max(p.round, v.Promised.Round)
		if v.Promised == ask.Ballot {
			votes[node] = v
		}
	}
	if 2*len(votes) <= len(p.founders) {
		return nil, failure
	}
	return votes, nil
}
