package backendswitch

import (
	"errors"
	"fmt"
	"io"

	"github.com/quorate/quorate/consensus"
	"github.com/quorate/quorate/core/cluster/metadata"
)

// origin converts between a real log's indexes and terms and those of the chain. It is zero for generation 0.
type origin struct {
	// index and term are those of the predecessor's hand-over, and are added to the real ones.
	index, term uint64
	// first is a real index at or after begin.
	first uint64
}

// originOf derives the origin from a real log's snapshot, whose content has the position in the chain. It
// closes content.
func originOf(stored consensus.SnapshotMeta, content io.ReadCloser) (origin, error) {
	at, err := metadata.ReadSnapshotHeader(content)
	if err = errors.Join(err, content.Close()); err != nil {
		return origin{}, err
	}
	if at.Index <= stored.Index || at.Term < stored.Term {
		return origin{}, fmt.Errorf("metadata snapshot of index %d, term %d holds index %d, term %d, so it does not continue an earlier log", stored.Index, stored.Term, at.Index, at.Term)
	}
	return origin{index: at.Index - stored.Index, term: at.Term - stored.Term, first: stored.Index}, nil
}

// position converts an index for which 0 means none.
func (o origin) position(index uint64) uint64 {
	if index == 0 {
		return 0
	}
	return o.index + index
}

// entries converts entries. The preamble keeps its sequences, which the controller continues, but of its
// content only the record in begin remains.
func (o origin) entries(stored []consensus.Entry) []consensus.Entry {
	if o.index == 0 {
		return stored
	}
	out := make([]consensus.Entry, len(stored))
	for n, e := range stored {
		e.Index, e.Term = e.Index+o.index, e.Term+o.term
		if envelope, err := consensus.ParseEnvelope(e.Data); err == nil { // the gate reports a damaged one
			envelope.ExpectedTerm += o.term
			switch kind, body := parsePayload(envelope.Payload); {
			case kind == kindBegin && len(body) > beginHeader:
				envelope.Payload = body[beginHeader:]
			case kind != 0 && e.Index <= o.index+o.first:
				envelope.Payload = nil
			}
			e.Data = envelope.Append(nil)
		}
		out[n] = e
	}
	return out
}

// proposal converts a proposal for the real log.
func (o origin) proposal(p consensus.Proposal) (consensus.Proposal, error) {
	if o.index == 0 {
		return p, nil
	}
	if p.Term <= o.term {
		return p, fmt.Errorf("%w: term %d ended with the previous backend", consensus.ErrTermMismatch, p.Term)
	}
	envelope, err := consensus.ParseEnvelope(p.Data)
	if err != nil {
		return p, fmt.Errorf("%w: %w", consensus.ErrInvalidArgument, err)
	}
	p.Term -= o.term
	envelope.ExpectedTerm -= o.term
	p.Data = envelope.Append(nil)
	return p, nil
}

// leadership converts a leadership. The leader that wrote the preamble is ready only after it.
func (o origin) leadership(l consensus.Leadership) consensus.Leadership {
	l.Term += o.term
	if l.Role == consensus.LeaderReady {
		l.ReadyIndex = o.index + max(l.ReadyIndex, o.first)
	}
	return l
}

// leaderless returns the leadership that a log shows while it may not change the image.
func leaderless(l consensus.Leadership, term uint64) consensus.Leadership {
	if l.Role != consensus.Learner && l.Role != consensus.Removed {
		l.Role = consensus.Follower
	}
	return consensus.Leadership{Term: term, Role: l.Role}
}

func (o origin) status(s consensus.Status) consensus.Status {
	s.Leadership = o.leadership(s.Leadership)
	s.FirstIndex, s.SnapshotIndex = o.position(s.FirstIndex), o.position(s.SnapshotIndex)
	s.LastIndex, s.CommitIndex = o.index+s.LastIndex, o.index+s.CommitIndex
	peers := s.Peers
	s.Peers = nil
	for _, p := range peers {
		p.Match, p.Next = o.position(p.Match), o.position(p.Next)
		s.Peers = append(s.Peers, p)
	}
	return s
}

func (o origin) snapshot(m consensus.SnapshotMeta) consensus.SnapshotMeta {
	m.Index, m.Term = m.Index+o.index, m.Term+o.term
	return m
}
